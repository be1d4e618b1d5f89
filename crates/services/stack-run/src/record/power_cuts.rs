//! What each power cut has discarded. None of it is part of the digest.

use splitbrain_machine::damage::{Action, Damage, StackId};
use splitbrain_stack_model::ids::HostId;
use splitbrain_stack_model::text::secrets::{Secrets, named_secrets};

use super::details::Frame;

#[derive(Clone)]
pub struct PowerCut {
    pub at: u64,
    pub host: HostId,
    pub damage: Damage,
    /// The user's frames in each of the damage's stacks.
    pub(crate) stacks: Vec<Vec<Frame>>,
}

impl PowerCut {
    /// The user's code that made a change, starting with the innermost function.
    pub fn stack(&self, id: StackId) -> &[Frame] {
        &self.stacks[id.0]
    }

    pub fn has_source_lines(&self) -> bool {
        self.stacks.iter().any(|stack| !stack.is_empty())
    }

    pub(super) fn hide_secrets(&mut self, secrets: &Secrets) {
        let mut changes = Vec::from_iter(&mut self.damage.undone);

        for file in &mut self.damage.files {
            mask(secrets, &mut file.excerpt.bytes);
            secrets.hide(&mut file.before.path);
            file.after.iter_mut().for_each(|state| secrets.hide(&mut state.path));
            changes.extend(&mut file.related);
        }

        for change in changes {
            secrets.hide(&mut change.path);
            if let Action::RenameTo(path) = &mut change.action {
                secrets.hide(path);
            }
        }
    }
}

/// Overwrites each secret with as many asterisks, so that the other bytes keep their offsets.
fn mask(secrets: &Secrets, bytes: &mut [u8]) {
    let mut text = String::new();
    for chunk in bytes.utf8_chunks() {
        text += chunk.valid();
        text.extend(chunk.invalid().iter().map(|_| ' '));
    }

    for range in [named_secrets(&text), secrets.find(&text)].concat() {
        bytes[range].fill(b'*');
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_masked_between_binary_bytes() {
        let mut secrets = Secrets::default();
        secrets.add("s3cr3t-value");

        let mut bytes = *b"\xff\xfes3cr3t-value\xff password=hunter22 x";
        mask(&secrets, &mut bytes);
        assert_eq!(&bytes, b"\xff\xfe************\xff password=******** x");
    }
}
