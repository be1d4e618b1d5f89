//! Reads a recipe of any version. No other code looks at a recipe's version.
//!
//! Saved runs, regression tests, bug reports and campaign results all hold the same JSON.

use anyhow::{Result, ensure};
use serde::de::Error;
use serde::{Deserialize, Deserializer};
use serde_json::Value;

use crate::recipe::fault::Recipe;

/// Parses a recipe, and converts it to the current version.
///
/// Versions 1 to 9 lack some fields, which have defaults. Without `saved_by`, a replay says that an
/// earlier splitbrain saved the run. Their `revision` selected a simulator, and is dropped.
pub fn read(text: &str) -> Result<Recipe> {
    #[derive(Deserialize)]
    struct Header {
        format: String,
        version: u32,
    }

    let Header { format, version } = serde_json::from_str(text)?;
    ensure!(format == Recipe::FORMAT && version > 0, "this is not the recipe of a system.toml run");
    ensure!(
        version <= Recipe::VERSION,
        "it was written by a newer version of splitbrain; upgrade to replay it"
    );

    Ok(Recipe { version: Recipe::VERSION, ..serde_json::from_str(text)? })
}

/// Calls [`read`] for a recipe inside another file.
pub fn embedded<'de, D: Deserializer<'de>>(input: D) -> Result<Box<Recipe>, D::Error> {
    read(&Value::deserialize(input)?.to_string()).map(Box::new).map_err(D::Error::custom)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn recipe(version: u32) -> Value {
        json!({
            "format": Recipe::FORMAT, "version": version, "revision": 3, "file": "system.toml",
            "seed": 7, "stalls": false, "faults": [], "calls": { "client": 2 },
        })
    }

    #[test]
    fn an_earlier_recipe_stays_earlier_when_it_is_saved_again() {
        for version in 1..Recipe::VERSION {
            let migrated = embedded(recipe(version)).unwrap();
            let saved_again = read(&json!(migrated).to_string()).unwrap();

            assert_eq!(saved_again, *migrated);
            assert_eq!((migrated.version, migrated.seed), (Recipe::VERSION, 7));
            assert_eq!(migrated.saved_by.other_program().unwrap(), "an earlier splitbrain");
        }
    }

    #[test]
    fn a_later_version_is_rejected_whatever_its_fields() {
        let later = json!({ "format": Recipe::FORMAT, "version": Recipe::VERSION + 1 });
        assert!(read(&later.to_string()).unwrap_err().to_string().contains("upgrade"));
        assert!(read(&recipe(0).to_string()).is_err());
    }
}
