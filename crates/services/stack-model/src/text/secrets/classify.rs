//! Decides whether a field or variable holds a secret, from its name and its input element.
//!
//! Drafts, recordings, decoders and reports all ask here, and `shapes` does the same for a value.
//! A whole name is looked up in the vocabularies. The few keywords count anywhere in a text.

use std::sync::LazyLock;

use std::ops::Range;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Credential {
    /// Something that a user knows and types, such as a password or a one-time code.
    Password,
    /// A number that identifies a card, a bank account or a person.
    Personal,
    /// Something that a server has issued, such as an API key or a session ID.
    Token,
}

const NAME_MAX: usize = 100;

/// The words that may follow a credential's name, as in `password_confirmation`.
const QUALIFIERS: &str = "again base b check confirm confirmation current digest field first \
    hash input new old pem plain plaintext raw repeat retype second text value verify";

struct Vocabulary {
    credential: Credential,
    /// These must be the name's whole last word, because `spin` is not a PIN.
    words: &'static str,
    /// These may be joined to other words, as in `userpassword`.
    endings: &'static str,
}

const VOCABULARIES: [Vocabulary; 3] = [
    Vocabulary {
        credential: Credential::Password,
        words: "clave heslo mdp mfa otp parola pass pin pswd psw pw pwd senha sifre şifre totp",
        endings: "password passwd passphrase passcode passkey secret credential credentials \
            mnemonic seedphrase recoveryphrase seedwords securityanswer secretanswer maidenname \
            accesscode activationcode authcode authorizationcode backupcode codeverifier \
            confirmationcode facode logincode mfacode onetimecode otpcode pincode recoverycode \
            resetcode smscode twofactorcode unlockcode verificationcode verifycode \
            adgangskode contrasena contrasenya contraseña haslo hasło jelszo jelszó kennwort \
            losenord lösenord motdepasse palavrapasse passord passwort salasana wachtwoord \
            пароль 密码 密碼 パスワード 비밀번호",
    },
    Vocabulary {
        credential: Credential::Personal,
        words: "ccv csc cvc cvn cvv iban pan ssn",
        endings: "accountnumber bankaccount cardcode cardno cardnum cardnumber ccnum ccnumber \
            creditcard nationalid passportnumber routingnumber securitycode \
            socialsecuritynumber taxid",
    },
    Vocabulary {
        credential: Credential::Token,
        words: "auth bearer dsn hmac jwt pat pepper salt sid sig",
        endings: "assertion authorization connectionstring cookie samlresponse session sessionid \
            sessid signature token webhook webhookurl accesskey accesskeyid accountkey \
            activationkey adminkey apikey appkey applicationkey authkey clientkey consumerkey \
            deploykey encryptionkey licencekey licensekey masterkey privatekey privkey \
            recoverykey secretkey securitykey servicekey sessionkey sharedkey signingkey sshkey \
            streamkey subscriptionkey",
    },
];

impl Credential {
    /// Classifies a name such as `user[password2]`, `cardNumber` or `X-Api-Key`.
    pub fn named(name: &str) -> Option<Self> {
        let is_password = || last_keyword(name) == Secrecy::All;
        Self::in_vocabulary(name).or_else(|| is_password().then_some(Self::Password))
    }

    fn in_vocabulary(name: &str) -> Option<Self> {
        if name.len() > NAME_MAX {
            return None;
        }
        let mut words = words(name);
        loop {
            if let Some(credential) = Self::ending(&words) {
                return Some(credential);
            }
            words.pop_if(|word| QUALIFIERS.split(' ').any(|known| known == word))?;
        }
    }

    /// Classifies an HTML `<input>` by its `type` and `autocomplete` attributes.
    pub fn of_input(input_type: &str, autocomplete: &str) -> Option<Self> {
        let hinted = autocomplete.split_whitespace().find_map(|hint| {
            match hint.to_ascii_lowercase().as_str() {
                "current-password" | "new-password" | "one-time-code" => Some(Self::Password),
                "cc-number" | "cc-csc" => Some(Self::Personal),
                _ => None,
            }
        });
        hinted.or(input_type.eq_ignore_ascii_case("password").then_some(Self::Password))
    }

    fn ending(words: &[String]) -> Option<Self> {
        // Redaction asks this about every name in a run.
        static LISTS: LazyLock<[[Vec<&str>; 2]; 3]> = LazyLock::new(|| {
            VOCABULARIES.map(|it| [it.words, it.endings].map(|list| list.split(' ').collect()))
        });

        let last = words.last()?.as_str();
        let joined = words.concat();
        let position = LISTS.iter().position(|[words, endings]| {
            words.contains(&last) || endings.iter().any(|ending| joined.ends_with(ending))
        })?;
        Some(VOCABULARIES[position].credential)
    }
}

/// The lowercase words of a name, without its digits.
fn words(name: &str) -> Vec<String> {
    let mut spaced = String::new();
    let mut previous = ' ';
    for letter in name.chars() {
        if !letter.is_alphabetic() || previous.is_lowercase() && letter.is_uppercase() {
            spaced.push(' ');
        }
        if letter.is_alphabetic() {
            spaced.extend(letter.to_lowercase());
        }
        previous = letter;
    }
    spaced.split_whitespace().map(String::from).collect()
}

/// Which values a name makes secret.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
pub enum Secrecy {
    #[default]
    None,
    /// Anything but a number: the name of a token or key.
    Texts,
    /// The name of a password.
    All,
}

impl Secrecy {
    pub fn covers(self, value: &str) -> bool {
        self == Self::All || self == Self::Texts && !value.bytes().all(|it| it.is_ascii_digit())
    }
}

/// The highest secrecy of any name in a text.
pub fn secrecy(text: &str) -> Secrecy {
    keywords(text).map(|it| it.1).max().unwrap_or_default()
}

/// The secrecy of a name that stands for the secret itself: `db_password`, but not
/// `password_changed_at` or a sentence about passwords.
pub fn field_secrecy(name: &str) -> Secrecy {
    // This also sees values and Redis keys, such as `pin:7`, which name no field.
    let is_field = name.chars().all(|letter| letter.is_alphanumeric() || "_-.[]".contains(letter));
    if is_field && Credential::in_vocabulary(name) == Some(Credential::Password) {
        return Secrecy::All;
    }
    last_keyword(name)
}

/// The secrecy of the keyword that a name ends with.
fn last_keyword(name: &str) -> Secrecy {
    const SUFFIXES: [&str; 6] = ["", "confirm", "confirmation", "digest", "hash", "key"];
    if name.len() > NAME_MAX || name.contains([' ', '/', '=']) {
        return Secrecy::None;
    }
    if name.eq_ignore_ascii_case("pass") {
        return Secrecy::All;
    }
    let is_last = |(range, _): &(Range<usize>, Secrecy)| {
        let suffix = name[range.end..].trim_matches(|it: char| !it.is_alphabetic());
        SUFFIXES.iter().any(|it| it.eq_ignore_ascii_case(suffix))
    };
    keywords(name).filter(is_last).map(|it| it.1).max().unwrap_or_default()
}

pub(super) const fn is_word(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || byte == b'_'
}

/// Finds words such as `password` in any case, also inside longer names. This runs on every log
/// line and query, so it looks at three bytes before it compares any word.
pub(super) fn keywords(text: &str) -> impl Iterator<Item = (Range<usize>, Secrecy)> {
    let (bytes, mut next) = (text.as_bytes(), 0);
    std::iter::from_fn(move || {
        while let [a, b, c, ..] = bytes[next..] {
            let at = next;
            next += 1;
            let (words, secrecy): (&[&str], _) = match &[a | 0x20, b | 0x20, c | 0x20] {
                b"pas" if is_pass(bytes, at) => (&["pass"], Secrecy::All),
                b"pas" => {
                    (&["password", "passwd", "passw", "passphrase", "passcode"], Secrecy::All)
                }
                b"req" | b"mas" => (&["requirepass", "masterauth"], Secrecy::All),
                b"pwd" | b"sec" | b"cre" => (&["pwd", "secret", "credential"], Secrecy::All),
                b"tok" if is_lock_token(&bytes[..at]) => continue,
                b"tok" | b"aut" | b"coo" => (&["token", "authorization", "cookie"], Secrecy::Texts),
                b"key" if is_secret_key(&bytes[..at]) => (&["key"], Secrecy::Texts),
                _ => continue,
            };
            if let Some(word) = words.iter().find(|it| strip(&text[at..], it).is_some()) {
                return Some((at..at + word.len(), secrecy));
            }
        }
        None
    })
}

/// Removes a prefix, ignoring case.
pub(super) fn strip<'a>(text: &'a str, prefix: &str) -> Option<&'a str> {
    text.split_at_checked(prefix.len())
        .filter(|it| it.0.eq_ignore_ascii_case(prefix))
        .map(|it| it.1)
}

/// Matches `DB_PASS`, `&pass=` and `"pass":`, but not `bypass` or a test runner's `PASS: name`.
fn is_pass(bytes: &[u8], at: usize) -> bool {
    match (bytes[..at].last(), bytes.get(at + 4..).unwrap_or_default()) {
        (_, [next, ..]) if is_word(*next) => false,
        (Some(b'_' | b'.' | b'-'), _) => true,
        (before, [b'=', ..] | [b']', b'=', ..] | [b'"' | b'\'', b':', ..]) => {
            before.is_none_or(|it| !is_word(*it))
        }
        _ => bytes[..at].ends_with(b"name=\""),
    }
}

/// Matches `lock_token`, which says which worker has a job, but not an account's `unlock_token`.
fn is_lock_token(before: &[u8]) -> bool {
    before.strip_suffix(b"lock_").is_some_and(|rest| rest.last().is_none_or(|it| !is_word(*it)))
}

fn is_secret_key(before: &[u8]) -> bool {
    let ends_with = |word: &str, gap: usize| {
        let start = before.len().checked_sub(word.len() + gap);
        start.is_some_and(|at| before[at..at + word.len()].eq_ignore_ascii_case(word.as_bytes()))
    };
    ["api", "access", "private"].iter().any(|it| ends_with(it, 0) || ends_with(it, 1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_classified_in_any_spelling() {
        let cases = [
            (Some(Credential::Password), "password2 user[pass] newPassword pw_again PINCode senha"),
            (Some(Credential::Password), "2fa_code recovery-code mot_de_passe Пароль clientSecret"),
            (Some(Credential::Personal), "card[number] cc-number CVV2 payment.iban ssn"),
            (Some(Credential::Token), "X-Api-Key refreshToken license_key PHPSESSID ssh_key_pem"),
            (None, "spin bypass cc sort_key idempotency_key password_changed_at zip_code author"),
            (None, "max_tokens passenger company value tokenizer"),
        ];
        for (expected, names) in cases {
            for name in names.split(' ') {
                assert_eq!(Credential::named(name), expected, "{name}");
            }
        }
    }

    #[test]
    fn an_input_is_classified_by_its_type_or_hint() {
        assert_eq!(Credential::of_input("PASSWORD", "off"), Some(Credential::Password));
        assert_eq!(Credential::of_input("tel", "billing cc-number"), Some(Credential::Personal));
        assert_eq!(Credential::of_input("text", "cc-name"), None);
    }
}
