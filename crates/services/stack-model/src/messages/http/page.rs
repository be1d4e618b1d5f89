//! The form fields, `<meta>` tags and links of an HTML page.

use std::rc::Rc;

use html5gum::{DefaultEmitter, StartTag, Token, Tokenizer};

use crate::text::secrets::Credential;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum ElementKind {
    HiddenInput,
    /// A checkbox, radio button, option or submit button.
    Choice,
    /// A field that the user can type into.
    TextInput,
    Meta,
    Link,
}

pub struct Element {
    pub kind: ElementKind,
    pub name: String,
    /// For a link, its URL.
    pub value: String,
    /// The `action` of the form that contains it.
    pub action: Rc<str>,
    /// What its `type` or `autocomplete` attribute says that it holds.
    pub credential: Option<Credential>,
    /// For such an input, its `id`, which a script may use as the field's name.
    pub id: String,
    /// The byte offset of its tag.
    pub(super) offset: usize,
}

pub(super) fn elements(html: &str) -> Vec<Element> {
    let mut emitter = DefaultEmitter::<usize>::new_with_span();
    emitter.naively_switch_states(true);
    let (mut elements, mut action, mut select) = (Vec::new(), Rc::<str>::from(""), String::new());
    for token in Tokenizer::new_with_emitter(html, emitter).flatten() {
        let Token::StartTag(tag) = token else { continue };
        let get = |name| attribute(&tag, name);
        if &tag.name[..] == b"form" {
            action = get("action").into();
        }
        let mut add = |kind, name, value| {
            let (action, offset) = (action.clone(), tag.span.start);
            let credential = match kind {
                ElementKind::TextInput => Credential::of_input(&get("type"), &get("autocomplete")),
                _ => None,
            };
            let id = credential.map(|_| get("id")).unwrap_or_default();
            elements.push(Element { kind, name, value, action, credential, id, offset });
        };
        match (&tag.name[..], &*get("type").to_ascii_lowercase()) {
            (b"input", "hidden") => add(ElementKind::HiddenInput, get("name"), get("value")),
            (b"input", "checkbox" | "radio" | "submit") | (b"button", _) => {
                add(ElementKind::Choice, get("name"), get("value"));
            }
            (b"input", _) => add(ElementKind::TextInput, get("name"), get("value")),
            (b"select", _) => select = get("name").chars().take(200).collect(),
            (b"option", _) => add(ElementKind::Choice, select.clone(), get("value")),
            (b"meta", _) => add(ElementKind::Meta, get("name"), get("content")),
            _ => {}
        }
        // Scripts keep their URLs in attributes such as `hx-post` and `data-url`.
        for (name, value) in &tag.attributes {
            if name.ends_with(b"href") || name.ends_with(b"action") || value.starts_with(b"/") {
                add(ElementKind::Link, String::new(), String::from_utf8_lossy(value).into());
            }
        }
    }
    elements
}

fn attribute(tag: &StartTag<usize>, name: &str) -> String {
    let value = tag.attributes.get(name.as_bytes());
    value.map(|it| String::from_utf8_lossy(it).into()).unwrap_or_default()
}
