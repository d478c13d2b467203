//! The bootstrap token that `kubeadm init` always creates. Nothing uses it, and the run deletes it at the end.

use ::kube::api::{Api, DeleteParams};
use k8s_openapi::api::core::v1::Secret as SecretObject;
use rand::RngCore;

use super::{ActionError, session::Session};
use crate::api::{KubeError, SYSTEM, state::view};
use crate::model::value::secret::Secret;

/// A public id of 6 characters and a secret of 16: `abcdef.0123456789abcdef`.
pub(super) fn generate(rng: &mut impl RngCore) -> Secret<String> {
    Secret::new(format!("{}.{}", text(rng, 6), text(rng, 16)))
}

/// Deletes the tokens of this run and of earlier ones.
pub(super) async fn delete(session: &Session) -> Result<Vec<String>, ActionError> {
    let deleted = session.call(|client| async move {
        let ids = view::tokens(&client).await?;
        let api: Api<SecretObject> = Api::namespaced(client, SYSTEM);
        for id in &ids {
            let deleted = api.delete(&format!("bootstrap-token-{id}"), &DeleteParams::default()).await;
            KubeError::deleted("delete a bootstrap token", deleted)?;
        }
        Ok::<_, KubeError>(ids.len())
    });
    let count = deleted.await.map_err(ActionError::of("remove bootstrap tokens"))?;
    Ok(vec![format!("bootstrap tokens removed: {count}")])
}

/// Random characters from `[a-z0-9]`, all equally likely.
fn text(rng: &mut impl RngCore, length: usize) -> String {
    const LETTERS: &[u8; 36] = b"abcdefghijklmnopqrstuvwxyz0123456789";
    std::iter::repeat_with(|| (rng.next_u32() & 0xff) as usize)
        // 252 is the largest multiple of 36 that fits in a byte. Higher values would favor the first letters.
        .filter(|byte| *byte < 252)
        .map(|byte| char::from(LETTERS[byte % 36]))
        .take(length)
        .collect()
}

#[cfg(test)]
mod tests {
    use rand::{SeedableRng, rngs::StdRng};

    use super::*;

    #[test]
    fn tokens_have_kubeadm_format() {
        let mut rng = StdRng::seed_from_u64(1);
        let token = generate(&mut rng);
        let (id, secret) = token.expose().split_once('.').unwrap();
        assert_eq!((id.len(), secret.len()), (6, 16));
        assert!(token.expose().bytes().all(|b| matches!(b, b'a'..=b'z' | b'0'..=b'9' | b'.')));
        assert_ne!(generate(&mut rng), token);
    }
}
