//! An SMTP server on loopback that takes every mail.

use std::sync::{Arc, Mutex};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

#[derive(Clone)]
pub(super) struct Smtp {
    pub(super) port: u16,
    /// The head and the decoded body of each mail.
    mails: Arc<Mutex<Vec<(String, String)>>>,
}

impl Smtp {
    pub(super) async fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (port, mails) = (listener.local_addr().unwrap().port(), Arc::default());
        let this = Self { port, mails };
        let server = this.clone();
        tokio::spawn(async move {
            while let Ok((socket, _)) = listener.accept().await {
                tokio::spawn(server.clone().serve(socket));
            }
        });
        this
    }

    /// Returns the bodies of the mails to an address.
    pub(super) fn to(&self, address: &str) -> Vec<String> {
        let (mails, to) = (self.mails.lock().unwrap(), format!("To: {address}"));
        let own = mails.iter().filter(|(head, _)| head.lines().any(|line| line == to));
        own.map(|(_, body)| body.clone()).collect()
    }

    async fn serve(self, socket: TcpStream) -> std::io::Result<()> {
        socket.set_nodelay(true)?;
        let (reader, mut writer) = socket.into_split();
        let mut lines = BufReader::new(reader).lines();
        writer.write_all(b"220 test\r\n").await?;
        while let Some(line) = lines.next_line().await? {
            if line == "DATA" {
                writer.write_all(b"354 go on\r\n").await?;
                let mut mail = String::new();
                while let Some(line) = lines.next_line().await?.filter(|line| line != ".") {
                    mail.extend([line.strip_prefix('.').unwrap_or(&line), "\n"]);
                }
                let (head, body) = mail.split_once("\n\n").unwrap();
                self.mails.lock().unwrap().push((head.to_owned(), decoded(head, body)));
            }
            writer.write_all(b"250 ok\r\n").await?;
        }
        Ok(())
    }
}

fn decoded(head: &str, body: &str) -> String {
    let mut bytes = body.as_bytes().to_vec();
    if head.contains("Encoding: base64") {
        bytes = STANDARD.decode(body.replace('\n', "")).unwrap();
    } else if head.contains("Encoding: quoted-printable") {
        let joined = body.replace("=\n", "");
        let mut pieces = joined.split('=');
        bytes = pieces.next().unwrap().as_bytes().to_vec();
        for piece in pieces {
            bytes.extend(hex::decode(&piece[..2]).unwrap());
            bytes.extend(piece[2..].bytes());
        }
    }
    String::from_utf8(bytes).unwrap().replace("\r\n", "\n")
}
