//! Reads the credentials as Google and Apple hand them out. An error says what to do, and never quotes the input.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use quorate_client::wire::AppleCredentials;
use quorate_state_machine::chat::push::PushKey;
use quorate_state_machine::chat::push::apps::{AppSettings, Credentials, PushService, SETTING_BYTES_MAX};
use serde_json::Value;

use super::sign_in;

const FIREBASE_URL: &str = "https://fcm.googleapis.com";
const APPLE_URL: &str = "https://api.push.apple.com";
const APPLE_SANDBOX_URL: &str = "https://api.sandbox.push.apple.com";
const APPLE_ID_BYTES: usize = 10;
const TOPIC_BYTES_MAX: usize = 255;

/// Reads the JSON file of a service account.
pub fn firebase(file: &str) -> Result<AppSettings, String> {
    let bad = |why: &str| format!("service_account: {why}: generate a private key in Firebase, under Service accounts");
    if file.contains("\"project_info\"") {
        return Err(bad("this is google-services.json, which belongs in the app"));
    }
    if file.len() > SETTING_BYTES_MAX {
        return Err(bad("the file is too large"));
    }
    let json: Value = serde_json::from_str(file.trim_start_matches('\u{feff}')).map_err(|_| bad("this is not JSON"))?;
    let field = |name: &str| {
        let text = json[name].as_str().filter(|text| !text.is_empty());
        text.map(str::to_owned)
            .ok_or_else(|| bad(&format!("the file has no {name}")))
    };
    let credentials = Credentials {
        key: private_key(&field("private_key")?),
        key_id: field("private_key_id")?,
        account: field("client_email")?,
        service: PushService::Firebase {
            token_url: field("token_uri")?,
        },
    };
    if sign_in::jwt(&credentials, 0).is_none() {
        return Err(bad("private_key is damaged, or is not an RSA key"));
    }
    let topic = field("project_id")?;
    if !is_topic(&topic) {
        return Err(bad("project_id is malformed"));
    }
    Ok(AppSettings {
        credentials,
        url: FIREBASE_URL.to_owned(),
        topic,
        hide_text: false,
    })
}

pub fn apple(given: AppleCredentials) -> Result<AppSettings, String> {
    for (field, id) in [("key_id", &given.key_id), ("team_id", &given.team_id)] {
        if id.len() != APPLE_ID_BYTES || !id.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
            return Err(format!(
                "{field}: must be the {APPLE_ID_BYTES} letters and digits that Apple shows"
            ));
        }
    }
    if !is_topic(&given.topic) {
        return Err("topic: must be the app's bundle ID, such as org.example.chat".to_owned());
    }
    if given.topic.starts_with(&format!("{}.", given.team_id)) {
        return Err("topic: must be the bundle ID alone: Apple refuses it with the team ID in front".to_owned());
    }
    let credentials = Credentials {
        service: PushService::Apple,
        account: given.team_id,
        key_id: given.key_id,
        key: private_key(&given.key),
    };
    if sign_in::jwt(&credentials, 0).is_none() {
        return Err(
            "key: must be the whole .p8 file from Apple, with a P-256 key; certificates do not work".to_owned(),
        );
    }
    let url = if given.sandbox { APPLE_SANDBOX_URL } else { APPLE_URL };
    Ok(AppSettings {
        credentials,
        url: url.to_owned(),
        topic: given.topic,
        hide_text: false,
    })
}

/// Decodes PEM, also if its line breaks were lost or written as `\n`. Other text gives an empty key.
pub(crate) fn private_key(pem: &str) -> PushKey {
    let rest = pem
        .split_once("-----BEGIN PRIVATE KEY-----")
        .map_or(pem, |(_, rest)| rest);
    let inner = rest.split_once("-----END").map_or(rest, |(inner, _)| inner);
    let text: String = inner.replace("\\n", "").split_whitespace().collect();
    PushKey(STANDARD.decode(text).unwrap_or_default())
}

/// Returns whether the text is safe in a header, and as a segment of a URL's path.
fn is_topic(text: &str) -> bool {
    text.len() <= TOPIC_BYTES_MAX
        && text.starts_with(|c: char| c.is_ascii_alphanumeric())
        && text
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || b"-_.:".contains(&byte))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_topic_that_begins_with_the_team_is_refused() {
        let given = AppleCredentials::new("", "ABC123DEFG", "DEF123GHIJ", "DEF123GHIJ.org.example.chat");
        assert!(apple(given).unwrap_err().contains("team ID"));
    }

    #[test]
    fn a_key_is_read_as_people_save_it() {
        let pair = rcgen::KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).unwrap();
        let read = |key: &str| {
            apple(AppleCredentials::new(
                key,
                "ABC123DEFG",
                "DEF123GHIJ",
                "org.example.chat",
            ))
        };
        for line_end in ["\n", "\r\n", "\\n", " ", ""] {
            let file = format!("\u{feff}{}", pair.serialize_pem().replace('\n', line_end));
            assert_eq!(read(&file).unwrap().credentials.key.0, pair.serialize_der());
        }
        assert!(read(&pair.serialize_pem()[..100]).unwrap_err().contains(".p8"));
    }

    #[test]
    fn a_wrong_file_for_firebase_is_explained() {
        let key = rcgen::KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)
            .unwrap()
            .serialize_pem();
        let account = json!({"private_key": key, "private_key_id": "a", "client_email": "b", "token_uri": "c"});
        for (file, expected) in [
            (json!({"project_info": {}}).to_string(), "google-services.json"),
            ("[]".to_owned(), "no private_key"),
            (account.to_string(), "not an RSA key"),
            (key, "not JSON"),
        ] {
            assert!(firebase(&file).unwrap_err().contains(expected), "{expected}");
        }
    }
}
