//! Generates expressions from the forms in `forms.txt`, with and without mistakes.

use fastrand::Rng;

use crate::function::INPUTS;

const INTS: [&str; 12] =
    ["u64", "u64", "u64", "usize", "u8", "u16", "u32", "i8", "i16", "i32", "i64", "isize"];
const OTHERS: [&str; 9] = [
    "bool",
    "bool",
    "bool",
    "NodeId",
    "(u64, u64)",
    "(u8, bool)",
    "Option<u64>",
    "Option<NodeId>",
    "&u64",
];
const NUMBERS: &str =
    "0 0 0 1 1 1 1 1 2 2 2 2 3 3 3 5 7 8 9 64 100 127 127 128 0xff 256 1_000 4294967296";

/// What a mutation may insert. There are no brackets, because rustc stops at an unbalanced one.
pub(crate) const STRAY_TOKENS: &str = "& * - ! + == = < >= && || | , . .. ..= => _ @ as if else \
    let mut ref x y term trem role cx self None Some 0 1 300 1.5 true u8 .0 .len() .iter() .clone() \
    .unwrap() .copied() .is_some() .max() .count() .length and === ;";

pub(crate) struct Case {
    pub(crate) text: String,
    pub(crate) gives: &'static str,
}

/// The names in scope and their types, innermost last.
type Variables = Vec<(String, String)>;

struct Generator {
    rng: Rng,
    /// Whether some holes get an expression of the wrong type.
    is_careless: bool,
}

pub(crate) fn case(seed: u64) -> Case {
    let mut generator = Generator { rng: Rng::with_seed(seed), is_careless: seed % 5 == 3 };
    let inputs = INPUTS.map(|(text, ty, _)| (text.to_owned(), ty.to_owned()));

    let gives = generator.any_type();
    let depth = generator.rng.usize(1..=3);
    let text = generator.expression(gives, depth, &inputs.into());

    Case { text: if seed % 5 == 4 { generator.mutate(&text) } else { text }, gives }
}

impl Generator {
    fn pick<T: Clone>(&mut self, choices: &[T]) -> T {
        choices[self.rng.usize(..choices.len())].clone()
    }

    fn word(&mut self, words: &'static str) -> &'static str {
        self.pick(&words.split(' ').collect::<Vec<_>>())
    }

    fn one_in(&mut self, times: usize) -> bool {
        self.rng.usize(..times) == 0
    }

    fn any_type(&mut self) -> &'static str {
        if self.one_in(2) { self.pick(&INTS) } else { self.pick(&OTHERS) }
    }

    fn expression(&mut self, ty: &str, depth: usize, variables: &Variables) -> String {
        // Each form is listed with what its first type parameter stands for.
        let is_value = !ty.starts_with("Iter<") && !ty.starts_with("&[");
        let lines = include_str!("forms.txt").lines().filter_map(|line| line.split_once(" = "));
        let forms = lines.filter_map(|(gives, form)| match gives.split_once(['T', 'N']) {
            None => (gives == ty).then_some((form, None)),
            Some((before, after)) => {
                let argument = ty.strip_prefix(before)?.strip_suffix(after)?;
                let fits = if gives.contains('N') {
                    INTS.contains(&argument)
                } else {
                    is_value || ty.starts_with("Iter<") && gives != "T"
                };
                fits.then_some((form, Some(argument)))
            }
        });
        let forms: Vec<_> = forms.collect();

        if depth == 0 || forms.is_empty() {
            return self.leaf(ty, variables);
        }

        let (form, argument) = self.pick(&forms);
        let arguments = [
            ("T", argument.unwrap_or(self.any_type())),
            ("U", self.any_type()),
            ("N", argument.filter(|it| INTS.contains(it)).unwrap_or(self.pick(&INTS))),
            ("M", self.pick(&INTS)),
        ];
        self.fill(form, &arguments, depth, variables)
    }

    fn fill(
        &mut self,
        form: &str,
        arguments: &[(&str, &str)],
        depth: usize,
        variables: &Variables,
    ) -> String {
        let mut text = String::new();

        for (position, piece) in form.split(['«', '»']).enumerate() {
            let is_hole = position % 2 == 1;
            let piece = substitute(piece, if is_hole { "" } else { "$" }, arguments);

            text += &match piece.strip_prefix("pattern ") {
                _ if !is_hole => piece,
                Some(ty) => self.pattern(ty),
                None => self.hole(&piece, depth - 1, variables.clone()),
            };
        }

        text
    }

    fn hole(&mut self, hole: &str, depth: usize, mut variables: Variables) -> String {
        let (ty, declared) = hole.split_once("; ").unwrap_or((hole, ""));
        for (name, ty) in declared.split("; ").filter_map(|it| it.split_once(": ")) {
            variables.retain(|(other, _)| other != name);
            variables.push((name.to_owned(), ty.to_owned()));
        }

        let ty = match self.rng.usize(..10) {
            0 if self.is_careless => self.any_type().to_owned(),
            1 if self.is_careless => format!("&{ty}").replace("&Iter", "Iter"),
            2 if self.is_careless => ty.replacen('&', "", 1).replace('[', "&["),
            _ => ty.to_owned(),
        };
        let depth = if self.one_in(3) { 0 } else { depth };
        let text = self.expression(&ty, depth, &variables);

        // Leaving out parentheses tests precedence.
        let is_simple = text.chars().all(|c| c.is_alphanumeric() || c == '_');
        if is_simple || self.is_careless && self.one_in(6) { text } else { format!("({text})") }
    }

    fn leaf(&mut self, ty: &str, variables: &Variables) -> String {
        let mut names = Vec::new();
        for (position, (name, declared)) in variables.iter().enumerate() {
            let stars = declared.strip_suffix(ty).filter(|rest| rest.chars().all(|c| c == '&'));
            let is_local = position + 2 >= variables.len() && name.len() == 1;

            if let Some(stars) = stars {
                names.extend(vec![stars.replace('&', "*") + name; if is_local { 6 } else { 1 }]);
            }
        }
        if !names.is_empty() && !self.one_in(3) {
            return self.pick(&names);
        }

        let inside = |start: &str| ty.strip_prefix(start).map(|rest| &rest[..rest.len() - 1]);
        let mut leaf = |ty: &str| self.leaf(ty, variables);

        if let Some(item) = inside("Iter<&") {
            format!("({}).iter()", leaf(&format!("&[{item}]")))
        } else if let Some(item) = inside("Iter<") {
            format!("[{}, {}].into_iter()", leaf(item), leaf(item))
        } else if let Some(item) = inside("&[") {
            format!("&[{}, {}]", leaf(item), leaf(item))
        } else if let Some(target) = ty.strip_prefix('&') {
            format!("&{}", leaf(target))
        } else if let Some((first, second)) = inside("(").and_then(|it| it.split_once(", ")) {
            format!("({}, {})", leaf(first), leaf(second))
        } else if let Some(held) = inside("Option<") {
            let some = format!("Some({})", leaf(held));
            if self.one_in(8) { "None".to_owned() } else { some }
        } else {
            self.literal(ty)
        }
    }

    fn literal(&mut self, ty: &str) -> String {
        match (ty, self.rng.usize(..10)) {
            ("bool", _) => self.rng.bool().to_string(),
            ("NodeId", _) => "from".to_owned(),
            ("Ordering", _) => format!("Ordering::{}", self.word("Less Equal Greater")),
            (_, 0) => format!("{ty}::{}", self.word("MAX MIN")),
            (_, 1) if ty.starts_with('i') => format!("-{}", self.word(NUMBERS)),
            (_, 1..=5) => format!("{}{ty}", self.word(NUMBERS)),
            _ => self.word(NUMBERS).to_owned(),
        }
    }

    fn pattern(&mut self, ty: &str) -> String {
        let inside = |start: &str| ty.strip_prefix(start).map(|rest| &rest[..rest.len() - 1]);

        if self.one_in(6) || ty == "NodeId" {
            "_".to_owned()
        } else if let Some(target) = ty.strip_prefix('&') {
            format!("{}({})", self.pick(&["&", ""]), self.pattern(target))
        } else if let Some((first, second)) = inside("(").and_then(|it| it.split_once(", ")) {
            let second = if self.one_in(4) { "..".to_owned() } else { self.pattern(second) };
            format!("({}, {second})", self.pattern(first))
        } else if let Some(held) = inside("Option<") {
            if self.one_in(3) { "None".to_owned() } else { format!("Some({})", self.pattern(held)) }
        } else if INTS.contains(&ty) && self.rng.bool() {
            let (start, end) = (self.word("0 0 1 3"), self.literal(ty));
            self.pick(&[
                format!("{start}.."),
                format!("..{end}"),
                format!("..={end}"),
                format!("{start}..={end}"),
            ])
        } else {
            self.literal(ty)
        }
    }

    /// Inserts, replaces or removes one word or punctuation character.
    fn mutate(&mut self, text: &str) -> String {
        let is_word = |c: char| c.is_alphanumeric() || c == '_';
        let starts = text.char_indices().filter(|&(at, c)| {
            let continues_word = is_word(c) && text[..at].ends_with(is_word);
            !continues_word && !"\" ".contains(c)
        });
        let (start, first) = self.pick(&starts.collect::<Vec<_>>());

        let rest = &text[start..];
        let after = match first {
            _ if "()[]{}".contains(first) || self.rng.bool() => rest,
            _ if is_word(first) => rest.trim_start_matches(is_word),
            _ => &rest[1..],
        };
        let stray = if after != rest && self.rng.bool() { "" } else { self.word(STRAY_TOKENS) };

        format!("{} {stray} {after}", &text[..start])
    }
}

/// Replaces each type parameter that follows `marker`, and is a word of its own.
fn substitute(text: &str, marker: &str, arguments: &[(&str, &str)]) -> String {
    let is_separator = |c: char| !c.is_alphanumeric() && c != '$';

    let replace = |piece: &str| {
        let word = piece.trim_end_matches(is_separator);
        let argument = arguments.iter().find(|(name, _)| word.strip_prefix(marker) == Some(name));
        argument.map_or(word, |(_, ty)| ty).to_owned() + &piece[word.len()..]
    };
    text.split_inclusive(is_separator).map(replace).collect()
}
