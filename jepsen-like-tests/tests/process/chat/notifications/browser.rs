//! A fake push service and browser. It implements RFC 8188, 8291 and 8292 independently of the library that the nodes
//! encrypt with.

use std::sync::{Arc, Mutex};

use aws_lc_rs::{aead, agreement, hmac, signature};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use hyper::body::Bytes;
use hyper::{Request, Response};
use serde_json::{Value, json};

use super::listen;

pub(super) const CONTACT: &str = "mailto:ops@example.org";

pub(super) struct Browser {
    origin: String,
    private: agreement::PrivateKey,
    public: Vec<u8>,
    auth: [u8; 16],
    /// The application server key of the subscription.
    server_key: String,
    requests: Arc<Mutex<Vec<Request<Bytes>>>>,
}

impl Browser {
    pub(super) async fn subscribe(server_key: &str) -> Self {
        let requests = Arc::new(Mutex::new(Vec::new()));
        let received = Arc::clone(&requests);
        let origin = listen(move |request| {
            received.lock().unwrap().push(request);
            Response::builder().status(201).body(String::new()).ok()
        })
        .await;
        let private = agreement::PrivateKey::generate(&agreement::ECDH_P256).unwrap();
        Self {
            origin,
            public: private.compute_public_key().unwrap().as_ref().to_vec(),
            private,
            auth: rand::random(),
            server_key: server_key.to_owned(),
            requests,
        }
    }

    pub(super) fn subscription(&self) -> Value {
        json!({
            "endpoint": format!("{}/push/secret-path", self.origin),
            "expirationTime": null,
            "keys": { "p256dh": BASE64.encode(&self.public), "auth": BASE64.encode(self.auth) },
        })
    }

    /// Returns the texts of all notifications so far. Panics if a real push service or browser would refuse one.
    pub(super) fn texts(&self) -> Vec<String> {
        let text = |request: &Request<Bytes>| {
            let header = |name: &str| request.headers()[name].to_str().unwrap();
            assert_eq!(request.method(), "POST");
            assert_eq!(request.uri(), "/push/secret-path");
            assert_eq!(header("content-encoding"), "aes128gcm");
            assert!(header("ttl").parse::<u32>().unwrap() > 0);
            assert_eq!(header("urgency"), "normal");
            self.check_sender(header("authorization"));
            self.decrypt(request.body())["text"].as_str().unwrap().to_owned()
        };
        self.requests.lock().unwrap().iter().map(text).collect()
    }

    pub(super) fn notifications(&self) -> Vec<Value> {
        let requests = self.requests.lock().unwrap();
        requests.iter().map(|request| self.decrypt(request.body())).collect()
    }

    fn check_sender(&self, authorization: &str) {
        let bytes = |text: &str| BASE64.decode(text).unwrap();
        let (token, key) = authorization
            .strip_prefix("vapid t=")
            .unwrap()
            .split_once(", k=")
            .unwrap();
        assert_eq!(key, self.server_key);
        let (signed, proof) = token.rsplit_once('.').unwrap();
        let key = signature::UnparsedPublicKey::new(&signature::ECDSA_P256_SHA256_FIXED, bytes(key));
        key.verify(signed.as_bytes(), &bytes(proof)).unwrap();
        let (head, claims) = signed.split_once('.').unwrap();
        let [head, claims] = [head, claims].map(|part| serde_json::from_slice::<Value>(&bytes(part)).unwrap());
        assert_eq!(head["alg"], "ES256");
        assert_eq!(claims["aud"], self.origin);
        assert_eq!(claims["sub"], CONTACT);
        let left_s = claims["exp"].as_i64().unwrap() - jiff::Timestamp::now().as_second();
        assert!((1..=24 * 60 * 60).contains(&left_s), "{claims}");
    }

    fn decrypt(&self, body: &[u8]) -> Value {
        assert!(body.len() <= 4096);
        let (salt, record_size) = (&body[..16], u32::from_be_bytes(body[16..20].try_into().unwrap()));
        let (sender, record) = body[21..].split_at(body[20].into());
        assert!(record.len() < record_size as usize);
        let peer = agreement::UnparsedPublicKey::new(&agreement::ECDH_P256, sender);
        let shared = agreement::agree(&self.private, peer, (), |shared| Ok(shared.to_vec())).unwrap();
        let info = [b"WebPush: info\0".as_slice(), &self.public, sender].concat();
        let material = hkdf(&self.auth, &shared, &info);
        let key = hkdf(salt, &material, b"Content-Encoding: aes128gcm\0");
        let key = aead::LessSafeKey::new(aead::UnboundKey::new(&aead::AES_128_GCM, &key[..16]).unwrap());
        let nonce = hkdf(salt, &material, b"Content-Encoding: nonce\0");
        let nonce = aead::Nonce::try_assume_unique_for_key(&nonce[..12]).unwrap();
        let mut record = record.to_vec();
        let padded = key.open_in_place(nonce, aead::Aad::empty(), &mut record).unwrap();
        let end = padded.iter().rposition(|byte| *byte != 0).unwrap();
        assert_eq!(padded[end], 2, "the mark of the last record");
        serde_json::from_slice(&padded[..end]).unwrap()
    }
}

/// Returns the first 32 bytes of HKDF-SHA256.
fn hkdf(salt: &[u8], secret: &[u8], info: &[u8]) -> Vec<u8> {
    let mac = |key: &[u8], data: &[u8]| hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), data);
    mac(mac(salt, secret).as_ref(), &[info, &[1]].concat())
        .as_ref()
        .to_vec()
}
