//! `quorate login` and `quorate logout`.

use quorate_client::wire::NewSession;
use quorate_client::{Client, Error};

use crate::terminal::exit::Failure;
use crate::terminal::output::Output;
use crate::terminal::password;

const EXAMPLES: &str = "Examples:
  export QUORATE_TOKEN=$(quorate login alice)
  quorate login alice --device laptop --output json <password.txt

On a terminal, the command prompts for the password. Otherwise it reads one line from standard input.
The token is valid on every node until it expires or its session ends, as with `quorate logout`.";

pub const LOGOUT_EXAMPLES: &str = "Example:
  quorate logout --token \"$QUORATE_TOKEN\"

Afterwards every node refuses the token, and streams that were opened with it are closed.";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Login {
    user: String,
    /// Label for the session, such as laptop; shown by `quorate session list`
    #[arg(long)]
    device: Option<String>,
    /// Code from your authenticator app, or a recovery code, if you have a second factor
    #[arg(long)]
    code: Option<String>,
}

impl Login {
    /// Signs in and prints the token, or the whole response with `--output json`.
    pub async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        let password = password::read()?;
        let sign_in = async |password| {
            let (user, device) = (self.user.clone(), self.device.clone());
            let session = NewSession { user, password, device };
            match &self.code {
                Some(code) => client.sign_in_with_code(&session, code).await,
                None => client.sign_in(&session).await,
            }
        };
        let session = match (sign_in(password.text).await, password.with_bom) {
            (Err(Error::Refused(mut problem)), _) if problem.cause.as_deref() == Some("second_factor") => {
                problem.detail =
                    "this user has a second factor: add --code with a code from the authenticator app, or with a recovery code"
                        .to_owned();
                return Err(Error::Refused(problem).into());
            }
            (Err(Error::Refused(problem)), Some(with_mark)) if problem.status == 401 && self.code.is_none() => {
                sign_in(with_mark).await?
            }
            (session, _) => session?,
        };
        output.value(&session, || session.token.clone())
    }
}

pub async fn logout(client: Client, output: &Output) -> Result<(), Failure> {
    client.sign_out().await?;
    output.value(&serde_json::json!({ "signed_out": true }), || "signed out".to_owned())
}
