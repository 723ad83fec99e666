//! Connects to the first of a name's addresses that answers (RFC 8305). An address that drops packets, such as a
//! filtered IPv6 address or a leftover record, must not use up the time of the dial.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use tokio::time::timeout;

/// The next address is tried after this time, or as soon as an attempt fails.
const ATTEMPT_DELAY: Duration = Duration::from_millis(100);

/// Returns the first attempt that succeeds. If all fail, returns the error of the last one.
pub(super) async fn connect<T, F>(addresses: Vec<SocketAddr>, attempt: impl Fn(SocketAddr) -> F) -> io::Result<T>
where
    F: Future<Output = io::Result<T>>,
{
    let mut untried = addresses.into_iter();
    let mut attempts = FuturesUnordered::new();
    let mut error = io::Error::other("the host name resolves to no IP address");
    loop {
        attempts.extend(untried.next().map(&attempt));
        let ended = match untried.len() {
            0 => Ok(attempts.next().await),
            _ => timeout(ATTEMPT_DELAY, attempts.next()).await,
        };
        match ended {
            Ok(Some(Ok(connected))) => return Ok(connected),
            Ok(Some(Err(failed))) => error = failed,
            Ok(None) => return Err(error),
            Err(_) => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::Instant;

    use super::*;

    const SILENT: u16 = 1;
    const REFUSING: u16 = 2;
    const LISTENING: u16 = 3;

    /// Returns the outcome and the milliseconds that it took, or `None` if it is still pending after a second.
    async fn dial(ports: &[u16]) -> Option<(Result<u16, io::ErrorKind>, u128)> {
        let addresses = ports.iter().map(|port| SocketAddr::from(([127, 0, 0, 1], *port)));
        let attempt = |address: SocketAddr| async move {
            match address.port() {
                SILENT => std::future::pending().await,
                REFUSING => Err(io::ErrorKind::ConnectionRefused.into()),
                port => Ok(port),
            }
        };
        let begun = Instant::now();
        let ended = timeout(Duration::from_secs(1), connect(addresses.collect(), attempt)).await;
        Some((ended.ok()?.map_err(|error| error.kind()), begun.elapsed().as_millis()))
    }

    #[tokio::test(start_paused = true)]
    async fn a_silent_address_delays_the_next_one_and_proves_no_refusal() {
        assert_eq!(dial(&[SILENT, SILENT, LISTENING]).await, Some((Ok(LISTENING), 200)));
        assert_eq!(dial(&[REFUSING, LISTENING]).await, Some((Ok(LISTENING), 0)));
        let refused = Err(io::ErrorKind::ConnectionRefused);
        assert_eq!(dial(&[REFUSING, REFUSING]).await, Some((refused, 0)));
        assert_eq!(dial(&[SILENT, REFUSING]).await, None);
    }
}
