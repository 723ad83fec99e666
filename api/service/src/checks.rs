//! Asks the [checks](quorate_state_machine::moderation::checks) about a user's message or edit before it is proposed.
//!
//! Other texts that users are shown go in the form of a batch of messages, with a `subject`. So a receiver that knows only
//! messages still works.

mod texts;

use std::sync::RwLock;
use std::time::{Duration, Instant};

use http::Method;
use prometheus::{IntCounterVec, Opts, Registry};
use quorate_client::wire::{CheckAnswer, CheckEvent, CheckRequest, CheckedMessage};
use quorate_state_machine::chat::edits::UpdateMessage;
use quorate_state_machine::chat::previews::LinkPreview;
use quorate_state_machine::engine::command::Patch;
use quorate_state_machine::matrix::{PlanTextChecks, SendEvent, TextPlace};
use quorate_state_machine::moderation::checks::{CheckPlan, OnFailure, PlanChecks, PutCheck};
use quorate_state_machine::{Caller, Command, Conditions, EditMessage, Envelope, SendMessages, SpaceId, Topic, fields};
use serde_json::value::RawValue;
use tokio::sync::watch;

use self::texts::{PROFILE, destination_of, subject_of, texts_of, visit};
use crate::auth::token::hex_digest;
use crate::error::{Cause, Error, Kind, truncate_detail};
use crate::outgoing::signature::Signer;
use crate::replica::{Level, SharedReplica};
use crate::service::Service;

/// A check's response may be this much larger than the request. A larger one counts as a failure.
const GROWTH_BYTES_MAX: usize = 128 << 10;

pub(crate) struct Checks {
    /// Holds a receiver if the store had no check when the receiver last saw a change. It saves each send a read. The
    /// lock is never held across an await.
    none_since: RwLock<Option<watch::Receiver<u64>>>,
    answers: IntCounterVec,
}

impl Checks {
    pub(crate) fn new(registry: &Registry) -> Self {
        let about = "Requests to checks of messages, by result: allow, replace, refuse or failed";
        let answers = IntCounterVec::new(Opts::new("quorate_checks_total", about), &["result"]);
        let answers = answers.expect("the name and the label are valid");
        registry
            .register(Box::new(answers.clone()))
            .expect("the metric is registered once");
        Self {
            none_since: RwLock::default(),
            answers,
        }
    }

    /// Returns false if no check can apply to the command, as far as this node knows.
    pub(crate) fn may_apply(&self, replica: &SharedReplica, envelope: &Envelope) -> bool {
        let has_text = is_message(&envelope.command) || subject_of(&envelope.command).is_some();
        has_text && envelope.caller != Caller::Root && self.exist(replica)
    }

    /// Returns false if there is no check, as far as this node knows.
    fn exist(&self, replica: &SharedReplica) -> bool {
        let known = self.none_since.read().expect("nothing panics while it holds the lock");
        if known
            .as_ref()
            .is_some_and(|hints| hints.has_changed().is_ok_and(|changed| !changed))
        {
            return false;
        }
        drop(known);
        // Watch before reading, so that no change is missed.
        let mut hints = replica.watch(Topic::checks());
        hints.mark_unchanged();
        let any = replica.has_checks();
        if !any {
            *self.none_since.write().expect("nothing panics while it holds the lock") = Some(hints);
        }
        any
    }
}

fn is_message(command: &Command) -> bool {
    match command {
        Command::EditMessage(_) | Command::UpdateMessage(_) => true,
        Command::SendEvent(event) => event.text.is_some(),
        other => other.as_send().is_some(),
    }
}

/// Asks each check in turn. Returns the first refusal, and otherwise leaves the accepted texts in the command.
pub(crate) async fn run(
    service: &Service,
    envelope: &mut Envelope,
    deadline: Instant,
    path_and_query: &str,
) -> Result<(), Error> {
    envelope.command.check().map_err(Error::refused)?;
    if !is_message(&envelope.command) {
        return check_command(service, envelope, deadline, path_and_query).await;
    }
    let key = envelope.idempotency.as_ref().map(|idempotency| idempotency.key.clone());
    let Some(plan) = plan(service, envelope, deadline, path_and_query).await? else {
        return Ok(());
    };
    // Readers see the HTML of a Matrix message in place of its body, and many checks read only texts.
    let formatted = match &envelope.command {
        Command::SendEvent(event) => event.formatted_text(),
        _ => None,
    };
    let (mut request, mut texts) = describe(&mut envelope.command, &plan);
    if let Some(text) = &formatted {
        let mut shown = CheckedMessage::default();
        shown.text.clone_from(text);
        request.messages.push(shown);
    }
    if request.messages.is_empty() {
        return Ok(());
    }
    ask_all(service, &plan, key.as_deref(), &mut request).await?;
    let loses_html = formatted.is_some_and(|text| request.messages[1].text != text);
    (texts.iter_mut().zip(request.messages)).for_each(|(text, message)| **text = message.text);
    if let Command::SendEvent(event) = &mut envelope.command {
        if loses_html {
            event.remove_formatting();
        }
        event.rename_file_after_text();
    }
    check_rest_of_message(service, &plan, key.as_deref(), &mut envelope.command).await
}

/// Asks the plan's checks in turn. Returns the first refusal, and otherwise leaves the accepted texts in the request.
async fn ask_all(
    service: &Service,
    plan: &CheckPlan,
    key: Option<&str>,
    request: &mut CheckRequest,
) -> Result<(), Error> {
    (request.sender, request.sender_id, request.guest) = (plan.sender.clone(), plan.sender_id.0, plan.is_guest);
    let key = key.map_or_else(|| rand::random::<u128>().to_string(), str::to_owned);
    let noun = if request.subject.is_some() { "text" } else { "message" };
    for check in &plan.checks {
        let (settings, name) = (&check.settings, &check.settings.check);
        request.check.clone_from(name);
        let answer = ask(service, settings, &key, request).await;
        let count = |result| service.checks.answers.with_label_values(&[result]).inc();
        let refused = |error| {
            Err(Error {
                cause: Some(Cause::Check),
                ..error
            })
        };
        match answer {
            Ok(CheckAnswer::Refuse { reason }) => {
                count("refuse");
                let reason = reason.unwrap_or_else(|| "no reason was given".to_owned());
                return refused(Error::forbidden(format!("the {noun} was refused: {reason}")));
            }
            Ok(CheckAnswer::Replace { texts }) => {
                count("replace");
                (request.messages.iter_mut().zip(texts)).for_each(|(message, text)| message.text = text);
            }
            Ok(_) => count("allow"),
            Err(why) => {
                count("failed");
                tracing::warn!(check = name, why, "a check of messages failed");
                if settings.on_failure == OnFailure::Refuse {
                    return refused(Error::new(
                        Kind::NotReady,
                        format!("the {noun} could not be checked: try again later"),
                    ));
                }
            }
        }
    }
    Ok(())
}

async fn plan(
    service: &Service,
    envelope: &Envelope,
    deadline: Instant,
    path_and_query: &str,
) -> Result<Option<CheckPlan>, Error> {
    let mut question = PlanChecks::default();
    match &envelope.command {
        Command::EditMessage(EditMessage { room, seq, .. }) => {
            (question.room, question.edited) = (room.clone(), Some(*seq))
        }
        Command::UpdateMessage(UpdateMessage { room, seq, files, .. }) => {
            (question.room, question.edited) = (room.clone(), Some(*seq));
            question.files = files.clone().unwrap_or_default();
        }
        Command::SendEvent(event) => {
            question.event = Some(event.clone());
            question.files = event.named_file().into_iter().collect();
        }
        other => {
            let Some(SendMessages { room, messages, .. }) = other.as_send() else {
                return Ok(None);
            };
            question.room.clone_from(room);
            question.client_ids = messages.iter().map(|it| it.client_id.clone()).collect();
            question.files = messages.iter().flat_map(|it| it.files.0.clone()).collect();
        }
    }
    if let Command::ForwardMessage(forward) = &envelope.command {
        question.original = Some(forward.original.clone());
    }
    question.idempotency_key = envelope.idempotency.as_ref().map(|idempotency| idempotency.key.clone());
    question.now_ms = service.replica.status().elapsed_ms;
    let planned = service.query(
        path_and_query,
        &envelope.caller,
        question,
        Level::Linearizable,
        deadline,
    );
    planned.await?.map_err(Error::refused)
}

/// Returns the request for the checks, and the command's text for each message in it. A message that is already stored
/// is left out. It gets the text that it was stored with, so that it counts as a repetition.
fn describe<'a>(command: &'a mut Command, plan: &CheckPlan) -> (CheckRequest, Vec<&'a mut String>) {
    let (mut request, mut texts) = (CheckRequest::default(), Vec::new());
    match command {
        Command::EditMessage(edit) => {
            let mut shown = CheckedMessage::default();
            (shown.text, shown.seq) = (edit.text.clone(), Some(edit.seq.0));
            (request.event, request.room, request.messages) = (CheckEvent::Edit, edit.room.clone(), vec![shown]);
            texts.push(&mut edit.text);
        }
        Command::UpdateMessage(edit) => {
            let mut shown = CheckedMessage::default();
            (shown.text, shown.seq) = (edit.text.clone().unwrap_or_default(), Some(edit.seq.0));
            if let Patch::Set(patch) = &edit.attributes {
                shown.attributes = RawValue::from_string(patch.clone()).ok();
            }
            shown.files = edit.files.iter().flatten().map(ToString::to_string).collect();
            (request.event, request.room, request.messages) = (CheckEvent::Edit, edit.room.clone(), vec![shown]);
            texts.extend(&mut edit.text);
        }
        Command::SendEvent(event) => {
            let mut shown = CheckedMessage::default();
            (shown.text, shown.kind) = (event.text.clone().unwrap_or_default(), Some(event.kind.clone()));
            shown.attributes = RawValue::from_string(event.content.clone()).ok();
            (request.room, request.messages) = (plan.room.clone(), vec![shown]);
            texts.extend(&mut event.text);
        }
        other => {
            let Some(send) = other.as_send_mut() else {
                return (request, texts);
            };
            request.room.clone_from(&send.room);
            let mut repeated = plan.repeated.iter().peekable();
            for (index, message) in send.messages.iter_mut().enumerate() {
                if let Some((_, stored)) = repeated.next_if(|(at, _)| *at == index) {
                    message.text = stored.clone().unwrap_or_default();
                    continue;
                }
                let mut shown = CheckedMessage::default();
                (shown.text, shown.kind) = (message.text.clone(), message.kind.clone());
                shown.attributes = message
                    .attributes
                    .clone()
                    .and_then(|text| RawValue::from_string(text).ok());
                shown.files = message.files.0.iter().map(ToString::to_string).collect();
                request.messages.push(shown);
                texts.push(&mut message.text);
            }
        }
    }
    (request, texts)
}

/// Asks one check. The error says why it gave no valid answer.
async fn ask(service: &Service, check: &PutCheck, key: &str, request: &CheckRequest) -> Result<CheckAnswer, String> {
    let body = serde_json::to_string(request).map_err(|error| error.to_string())?;
    // Only a repetition of the same request has the same id, so a check may remember its answer by the id.
    let (id, body) = (hex_digest(&[key, &body]), body.into_bytes());
    let headers = Signer::new(&check.endpoint.secret).headers(&id, service.replica.now().as_second(), &body);
    let (bytes_max, timeout) = (body.len() + GROWTH_BYTES_MAX, Duration::from_millis(check.timeout_ms));
    // A client could avoid the check by choosing a short time-out for its request. So the check always gets its whole
    // time, and a write that has no time left fails.
    let asked = tokio::time::timeout(
        timeout,
        service
            .outgoing
            .request(Method::POST, &check.endpoint.url, headers, body, bytes_max),
    )
    .await;
    let (head, body) = asked
        .map_err(|_| format!("no answer within {} ms", check.timeout_ms))?
        .map_err(|error| error.to_string())?;
    if !head.status.is_success() {
        return Err(format!("it answered {}", head.status));
    }
    let answer = serde_json::from_slice(&body)
        .map_err(|error| format!("its answer is not valid: {}", truncate_detail(error)))?;
    if let CheckAnswer::Replace { texts } = &answer
        && (texts.len() != request.messages.len() || texts.iter().any(|text| fields::text(text).is_err()))
    {
        return Err("`texts` must have one valid text for each message".to_owned());
    }
    Ok(answer)
}

/// Checks the texts of a command that is no message, and leaves the accepted ones in it.
async fn check_command(
    service: &Service,
    envelope: &mut Envelope,
    deadline: Instant,
    path_and_query: &str,
) -> Result<(), Error> {
    let Envelope { caller, command, .. } = envelope;
    let (Some(subject), false) = (subject_of(command), texts_of(command).is_empty()) else {
        return Ok(());
    };
    let key = envelope.idempotency.as_ref().map(|it| it.key.as_str());
    let checked = match plan_texts(
        service,
        caller,
        (destination_of(command), key),
        deadline,
        path_and_query,
    )
    .await
    {
        Ok(Some(plan)) => check_texts_of(service, &plan, key, subject, command).await,
        other => other.map(drop),
    };
    // Nobody must be kept from leaving, or from removing somebody or something.
    match (checked, command) {
        (Err(_), Command::BanUser(put)) => put.ban.iter_mut().for_each(|ban| ban.reason = None),
        (Err(error), Command::SendEvent(event)) => event.remove_reason().then_some(()).ok_or(error)?,
        (checked, _) => checked?,
    }
    Ok(())
}

/// Checks the names that somebody has chosen who has no account yet.
pub(crate) async fn check_sign_up(service: &Service, envelope: &mut Envelope, deadline: Instant) -> Result<(), Error> {
    let Envelope { command, .. } = envelope;
    let is_sign_up = matches!(
        command,
        Command::CreateUser(_) | Command::SignUp(_) | Command::SignUpWithLink(_)
    );
    let key = envelope.idempotency.as_ref().map(|it| it.key.as_str());
    if is_sign_up
        && let Some(plan) = plan_texts(service, &Caller::Root, (TextPlace::Anonymous, key), deadline, "").await?
    {
        check_texts_of(service, &plan, key, PROFILE, command).await?;
    }
    Ok(())
}

/// Checks what an accepted message shows beside its text: other fields of its event, its buttons, what it forwards, and
/// the names of its files.
async fn check_rest_of_message(
    service: &Service,
    plan: &CheckPlan,
    key: Option<&str>,
    command: &mut Command,
) -> Result<(), Error> {
    let is_event = matches!(command, Command::SendEvent(_));
    check_texts_of(service, plan, key, if is_event { "event" } else { "button" }, command).await?;
    if let (Command::ForwardMessage(forward), Some((rev, texts))) = (&mut *command, &plan.forwarded) {
        if accept(service, plan, key, request(plan, "forward", texts.clone())).await? != *texts {
            return Err(cannot_replace());
        }
        forward.checked_rev = Some(*rev);
    }
    let mut names = plan.file_names.clone();
    if let Command::SendEvent(event) = command {
        names.retain(|name| Some(name) != event.text.as_ref());
    }
    let accepted = accept(service, plan, key, request(plan, "file", names.clone())).await?;
    (accepted == names).then_some(()).ok_or_else(cannot_replace)
}

/// Makes a preview that the checks have accepted. The sender of a link may control its site.
pub(crate) async fn fetch_preview(
    service: &Service,
    link: &str,
    destination: TextPlace,
) -> Result<LinkPreview, String> {
    let mut preview = Box::pin(service.previews.fetch(link)).await?;
    let checked = check_preview(service, destination, &mut preview).await;
    checked.map(|()| preview).map_err(|error| error.detail)
}

/// Checks the texts of a link's preview, and leaves the accepted ones in it.
async fn check_preview(service: &Service, destination: TextPlace, preview: &mut LinkPreview) -> Result<(), Error> {
    let deadline = Instant::now() + service.limits.request_timeout;
    if let Some(plan) = plan_texts(service, &Caller::Root, (destination, None), deadline, "").await? {
        let texts = preview.texts_mut().map(|text| text.clone()).collect();
        let accepted = accept(service, &plan, None, request(&plan, "preview", texts)).await?;
        (preview.texts_mut().zip(accepted)).for_each(|(text, accepted)| *text = accepted);
    }
    Ok(())
}

impl Service {
    /// Returns a stored Matrix event of the caller as the checks accept it now.
    #[doc(hidden)]
    pub async fn check_event(&self, caller: Caller, event: SendEvent) -> Result<SendEvent, Error> {
        let mut envelope = Envelope {
            space: SpaceId::MAIN,
            caller,
            request_id: String::new(),
            idempotency: None,
            conditions: Conditions::default(),
            command: event.into(),
        };
        if self.checks.may_apply(&self.replica, &envelope) {
            let deadline = Instant::now() + self.limits.request_timeout;
            Box::pin(run(self, &mut envelope, deadline, "")).await?;
        }
        match envelope.command {
            Command::SendEvent(event) => Ok(event),
            _ => unreachable!("checks change only the texts of a command"),
        }
    }

    /// Checks the status that a user shows with their presence. It is not stored, so no command has it.
    #[doc(hidden)]
    pub async fn check_status(&self, caller: &Caller, status: Option<&str>) -> Result<(), Error> {
        let deadline = Instant::now() + self.limits.request_timeout;
        if let Some(status) = status.filter(|status| !status.is_empty())
            && let Some(plan) = plan_texts(self, caller, (TextPlace::NoRoom, None), deadline, "").await?
            && accept(self, &plan, None, request(&plan, PROFILE, vec![status.to_owned()])).await? != [status]
        {
            return Err(cannot_replace());
        }
        Ok(())
    }
}

async fn plan_texts(
    service: &Service,
    caller: &Caller,
    (destination, key): (TextPlace, Option<&str>),
    deadline: Instant,
    path_and_query: &str,
) -> Result<Option<CheckPlan>, Error> {
    if !service.checks.exist(&service.replica) {
        return Ok(None);
    }
    let question = PlanTextChecks {
        destination,
        idempotency_key: key.map(str::to_owned),
        now_ms: service.replica.status().elapsed_ms,
    };
    let planned = service.query(path_and_query, caller, question, Level::Linearizable, deadline);
    planned.await?.map_err(Error::refused)
}

async fn check_texts_of(
    service: &Service,
    plan: &CheckPlan,
    key: Option<&str>,
    subject: &str,
    command: &mut Command,
) -> Result<(), Error> {
    let mut request = request(plan, subject, texts_of(command));
    if let (Command::SendEvent(event), Some(first)) = (&*command, request.messages.first_mut()) {
        first.kind = Some(event.kind.clone());
        first.attributes = RawValue::from_string(event.content.clone()).ok();
    }
    let mut accepted = accept(service, plan, key, request).await?.into_iter();
    let is_replaced = visit(command, &mut |text| *text = accepted.next().unwrap_or_default());
    // A text of a check may be too long for its field.
    (is_replaced && command.check().is_ok())
        .then_some(())
        .ok_or_else(cannot_replace)
}

fn request(plan: &CheckPlan, subject: &str, texts: Vec<String>) -> CheckRequest {
    let mut request = CheckRequest::default();
    (request.subject, request.room) = (Some(subject.to_owned()), plan.room.clone());
    for text in texts {
        let mut shown = CheckedMessage::default();
        shown.text = text;
        request.messages.push(shown);
    }
    request
}

/// Returns the texts as the checks have accepted them.
async fn accept(
    service: &Service,
    plan: &CheckPlan,
    key: Option<&str>,
    mut request: CheckRequest,
) -> Result<Vec<String>, Error> {
    if !request.messages.is_empty() {
        ask_all(service, plan, key, &mut request).await?;
    }
    Ok(request.messages.into_iter().map(|message| message.text).collect())
}

fn cannot_replace() -> Error {
    Error {
        cause: Some(Cause::Check),
        ..Error::forbidden("the text was refused: it has words that are not allowed here")
    }
}
