//! Decides whether a field or variable holds a secret, from its name and its input element.
//!
//! Drafts, recordings and reports all ask here, and `shapes` does the same for a value. The
//! decoders use the shorter list in `names`, which is frozen because it affects a run's digest.

use super::names::{Secrecy, field_secrecy};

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
        if name.len() > NAME_MAX {
            return None;
        }
        let mut words = words(name);
        loop {
            if let Some(credential) = Self::ending(&words) {
                return Some(credential);
            }
            if words.pop_if(|word| QUALIFIERS.split(' ').any(|known| known == word)).is_none() {
                break;
            }
        }
        (field_secrecy(name) == Secrecy::All).then_some(Self::Password)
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
        let last = words.last()?;
        let joined = words.concat();
        let matches = |vocabulary: &&Vocabulary| {
            vocabulary.words.split(' ').any(|word| word == last)
                || vocabulary.endings.split(' ').any(|ending| joined.ends_with(ending))
        };
        VOCABULARIES.iter().find(matches).map(|vocabulary| vocabulary.credential)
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
