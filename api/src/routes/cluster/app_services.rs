//! Routes to register the application services of the Matrix API, such as bridges.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_service::auth::namespaces::Namespaces;
use quorate_service::auth::token;
use quorate_state_machine::engine::version::GetVersion;
use quorate_state_machine::matrix::{
    BRIDGES, BridgeOptions, ListAppServices, Namespace, PutAppService, PutBridge, Registration,
};
use quorate_state_machine::{Code, Command};

use crate::http::checks;
use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::render::time::format_ms;
use crate::routes::Table;

/// Anybody can try tokens, so a short one could be guessed.
const TOKEN_CHARS: std::ops::RangeInclusive<usize> = 16..=256;

pub(super) fn routes(table: Table) -> Table {
    let of_service = |operation: Operation| {
        operation
            .segment::<wire::schema::Name>("service", "The `id` in the service's registration, percent-encoded.")
            .no_content()
    };
    table
        .add(
            of_service(Operation::new(
                wire::PUT_APP_SERVICE,
                "Register an application service, such as a bridge",
            ))
            .description("For admins. The service can then act as any user whose Matrix id matches its `namespaces`.")
            .errors(&[Code::Forbidden, Code::Conflict]),
            put,
        )
        .add(
            of_service(Operation::new(
                wire::DELETE_APP_SERVICE,
                "Remove an application service",
            ))
            .description("For admins. The service's users and rooms stay.")
            .errors(&[Code::Forbidden]),
            async |call: Call| write(call, None, BridgeOptions::default()).await,
        )
        .add(
            Operation::new(wire::LIST_APP_SERVICES, "List the application services")
                .description("For admins and root.")
                .errors(&[Code::Forbidden]),
            list,
        )
}

async fn put(call: Call) -> Result<Response, Problem> {
    let body: wire::NewAppService = call.json()?;
    body.url
        .iter()
        .try_for_each(|url| checks::url(&call.app.outgoing, url))?;
    let is_token = |text: &str| TOKEN_CHARS.contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_graphic());
    if !is_token(&body.as_token) || !is_token(&body.hs_token) {
        let (min, max) = TOKEN_CHARS.into_inner();
        return Err(Problem::bad_request(format!(
            "as_token and hs_token must have {min} to {max} visible ASCII characters"
        )));
    }
    if call.app.accounts.caller_of_token(&body.as_token).is_some() {
        return Err(Problem::bad_request(
            "as_token must be a new random text, not a token of this cluster",
        ));
    }
    let mut registration = Registration::new(token::hash(&body.as_token), body.hs_token, body.sender_localpart);
    (registration.url, registration.is_rate_limited) = (body.url, body.rate_limited != Some(false));
    for (sigil, listed) in [
        ('@', body.namespaces.users),
        ('#', body.namespaces.aliases),
        ('!', body.namespaces.rooms),
    ] {
        let namespace = |it: wire::Namespace| Namespace::new(sigil, it.regex, it.exclusive);
        registration.namespaces.extend(listed.into_iter().map(namespace));
    }
    let options = BridgeOptions {
        wants_ephemeral: body.receive_ephemeral == Some(true),
        protocols: body.protocols,
    };
    write(call, Some(registration), options).await
}

async fn write(call: Call, registration: Option<Registration>, options: BridgeOptions) -> Result<Response, Problem> {
    let (intent, command) = (
        call.write_intent()?,
        PutAppService::new(call.name("service")?, registration),
    );
    Command::from(command.clone()).check().map_err(Problem::refused)?;
    if let Some(registration) = &command.registration {
        // Compiling takes time, so only an admin may cause it. The write refuses the others.
        match call
            .read(call.read_intent(&call.params()?)?, ListAppServices::default())
            .await
        {
            Ok(read) => {
                let stored = read.answer.iter().find(|(stored, _)| stored.id == command.id);
                check_namespaces(registration, stored.map(|(stored, _)| &stored.registration))?;
            }
            Err(problem) if problem.refusal_code() == Some(Code::Forbidden) => {}
            Err(problem) => return Err(problem),
        }
    }
    if options != BridgeOptions::default() {
        let read = call.read_intent(&call.params()?)?;
        if call.read(read, GetVersion::default()).await?.answer >= BRIDGES {
            return call
                .write_no_content(
                    intent,
                    PutBridge {
                        service: command,
                        options,
                    },
                )
                .await;
        }
    }
    call.write_no_content(intent, command).await
}

/// A pattern that an earlier release has stored stays valid, because a restore or a new token needs the same file again.
fn check_namespaces(registration: &Registration, stored: Option<&Registration>) -> Result<(), Problem> {
    let is_new = |it: &&Namespace| stored.is_none_or(|stored| !stored.namespaces.contains(it));
    let mut added = registration.namespaces.iter().filter(is_new);
    if let Some(Namespace { regex, .. }) = added.find(|it| it.may_take_people()) {
        return Err(Problem::bad_request(format!(
            "namespaces: {regex:?}: an exclusive pattern for users must begin with plain text, such as \"@irc_.*\", or a \
             person could get an id that matches it. To let the service act as people, set `exclusive: false`"
        )));
    }
    Namespaces::compile(&registration.namespaces).map_err(Problem::bad_request)?;
    Ok(())
}

async fn list(call: Call) -> Result<Response, Problem> {
    let read = call
        .read(call.read_intent(&call.params()?)?, ListAppServices::default())
        .await?;
    let mut list = wire::AppServiceList::default();
    for (stored, progress) in read.answer.clone() {
        let mut service = wire::AppService::default();
        service.paused = stored.epoch != read.position.epoch;
        service.waiting_since = (!progress.range.is_empty() && !service.paused).then(|| format_ms(progress.since_ms));
        (service.service, service.url) = (stored.id, stored.registration.url);
        service.sender_localpart = stored.registration.sender_localpart;
        list.services.push(service);
    }
    Ok(reply::json(StatusCode::OK, &list)?.with_position(read.position))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_pattern(regex: &str) -> Registration {
        let mut registration = Registration::new(token::hash("as"), "hs".to_owned(), "bridge".to_owned());
        registration
            .namespaces
            .push(Namespace::new('@', regex.to_owned(), true));
        registration
    }

    #[test]
    fn a_loose_pattern_is_accepted_only_if_the_bridge_has_it_already() {
        let loose = with_pattern("@.*_irc:.*");
        assert!(check_namespaces(&loose, Some(&loose)).is_ok());
        assert!(check_namespaces(&loose, Some(&with_pattern("@irc_.*"))).is_err());
        assert!(check_namespaces(&loose, None).is_err());
    }
}
