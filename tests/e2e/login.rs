//! Users log in with tokens of an identity provider, and a webhook decides what they may do. Both are files on the lab's web
//! server.

use std::fs;
use std::time::Duration;

use base64::{Engine, prelude::BASE64_URL_SAFE_NO_PAD as BASE64};
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING as ES256, EcdsaKeyPair, KeyPair};
use serde_json::{Value, json};

use crate::lab::{Lab, Shape, asset, build_assets, until, with_version};
use crate::platform::up;
use crate::versions::{NEWEST, release};

const SERVER: &str = "https://pkgs.k8s.io";
const ANSWER: &str = "webhook/answer.json";

fn publish(lab: &Lab, path: &str, document: &Value) {
    let file = lab.folder().join("www").join(path);
    fs::create_dir_all(file.parent().expect("a folder")).expect("created");
    fs::write(file, document.to_string()).expect("written");
}

/// Publishes a new key, and returns a function that signs a token for a user in a group.
fn provider(lab: &Lab) -> impl Fn(&str, &str) -> String + use<> {
    let random = SystemRandom::new();
    let key = EcdsaKeyPair::generate_pkcs8(&ES256, &random).expect("a key");
    let key = EcdsaKeyPair::from_pkcs8(&ES256, key.as_ref(), &random).expect("a key");
    let (x, y) = key.public_key().as_ref()[1..].split_at(32);
    let public = json!({"kty": "EC", "crv": "P-256", "x": BASE64.encode(x), "y": BASE64.encode(y)});
    publish(lab, "keys.json", &json!({"keys": [public]}));
    let discovery = json!({"issuer": SERVER, "jwks_uri": format!("{SERVER}/keys.json")});
    publish(lab, ".well-known/openid-configuration", &discovery);
    move |user, group| {
        let claims = json!({"iss": SERVER, "aud": "kubernetes", "exp": u32::MAX, "sub": user, "groups": [group]});
        let signed = [json!({"alg": "ES256"}), claims].map(|part| BASE64.encode(part.to_string())).join(".");
        format!("{signed}.{}", BASE64.encode(key.sign(&random, signed.as_bytes()).expect("a signature")))
    }
}

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn users_log_in_and_a_webhook_authorizes_them() {
    build_assets(&[&release(NEWEST)]);
    let lab = Lab::up("login", Shape::of(1, 0));
    let token = provider(&lab);
    let ca = asset("keys", "ca.crt");
    let settings = format!(
        "[oidc]\nissuer = '{SERVER}'\nclient-id = 'kubernetes'\ngroups-prefix = ''\nca = {ca:?}\n\
         [authorization]\nwebhook = '{SERVER}/{ANSWER}'\nca = {ca:?}\n"
    );
    let inventory = with_version(&fs::read_to_string(lab.inventory()).expect("an inventory"), NEWEST);
    fs::write(lab.inventory(), inventory + &settings).expect("written");
    // The webhook doesn't answer yet.
    up(&lab, &[]);
    lab.kbootstrap(&["audit", &lab.inventory().display().to_string()]).success();
    lab.kubectl("cp1", "create clusterrolebinding staff --clusterrole=view --group=staff").success();

    // API servers remember answers, so each request has its own user.
    let status = |user: &str, group: &str| {
        let (token, pods) = (token(user, group), "https://10.77.0.11:6443/api/v1/pods");
        lab.run("curl", &["-sk", "-o", "/dev/null", "-w", "%{http_code}", "--oauth2-bearer", &token, pods]).success()
    };
    let answer = |status: Value| {
        let review = json!({"apiVersion": "authorization.k8s.io/v1", "kind": "SubjectAccessReview", "status": status});
        publish(&lab, ANSWER, &review);
    };
    until("the API server knows the provider", Duration::from_secs(60), || status("a", "staff") != "401");
    assert_eq!(status("b", "staff"), "500", "without an answer, even RBAC's rights don't count");
    answer(json!({"allowed": false}));
    assert_eq!([status("c", "staff"), status("d", "guests")], ["200", "403"]);
    answer(json!({"allowed": true}));
    assert_eq!([status("e", "guests"), status("f", "system:masters")], ["200", "401"]);
    answer(json!({"allowed": false, "denied": true}));
    assert_eq!(status("g", "staff"), "403");
    up(&lab, &[]);
}
