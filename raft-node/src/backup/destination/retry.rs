//! Retries bucket requests after transient failures. All requests of a backup are safe to repeat.

use std::time::Duration;

use crate::s3::{is_transient, kind, reason};
use object_store::Error;
use object_store::client::HttpErrorKind;
use quorate_cli::terminal::output::Output;
use quorate_client::secret::redact;

/// The maximum number of attempts that may time out. It is low because each of them takes minutes.
const TIME_OUTS_MAX: u32 = 3;
/// The first pause. Each later pause is twice as long, and each is shortened by a random amount of up to half.
const PAUSE_FIRST: Duration = Duration::from_millis(500);
const PAUSE_MAX: Duration = Duration::from_secs(20);

/// Makes the request up to `attempts` times. Each pause is announced on standard error.
pub(super) async fn with_retries<T, F: Future<Output = Result<T, Error>>>(
    attempts: u32,
    output: Option<&Output>,
    request: impl Fn() -> F,
) -> Result<T, Error> {
    let (mut attempt, mut time_outs, mut longest) = (1, 0, PAUSE_FIRST);
    loop {
        let error = match Box::pin(request()).await {
            Err(error) if is_transient(&error) => error,
            done => return done,
        };
        time_outs += u32::from(kind(&error) == Some(HttpErrorKind::Timeout));
        if attempt >= attempts || time_outs == TIME_OUTS_MAX {
            return Err(error);
        }
        attempt += 1;
        let pause = longest.mul_f64(rand::random_range(0.5..=1.0));
        let (why, seconds) = (reason(&error), pause.as_secs_f64());
        let line = format!("a request to the bucket failed: {why}; attempt {attempt} of {attempts} in {seconds:.1} s");
        output.inspect(|output| output.warn("retrying", &redact(&line)));
        tokio::time::sleep(pause).await;
        longest = (longest * 2).min(PAUSE_MAX);
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use tokio::time::Instant;

    use crate::s3::ATTEMPTS;
    use object_store::client::HttpError;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_request_is_repeated_within_the_bounds_of_the_manual() {
        for (kind, attempts, waited_s) in [
            (HttpErrorKind::Connect, 12, 65..132),
            (HttpErrorKind::Request, 12, 65..132),
            (HttpErrorKind::Interrupted, 12, 65..132),
            (HttpErrorKind::Timeout, 3, 0..2),
            (HttpErrorKind::Unknown, 1, 0..1),
        ] {
            let (made, began) = (Cell::new(0), Instant::now());
            let request = || async {
                made.set(made.get() + 1);
                let source = HttpError::new_boxed(kind, "no".into()).into();
                Err::<(), _>(Error::Generic { store: "S3", source })
            };
            assert!(with_retries(ATTEMPTS, None, request).await.is_err());
            assert_eq!(made.get(), attempts, "{kind:?}");
            assert!(waited_s.contains(&began.elapsed().as_secs()), "{kind:?}");
        }
    }
}
