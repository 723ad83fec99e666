//! Script verbs for locks, records, services, elections and transactions.

use quorate_state_machine::{
    AbandonLock, AcquireLock, BreakLock, Caller, Command, Condition, DeleteCandidate, DeleteInstance, DeleteRecord,
    DropWaiters, Election, GetElection, GetFullLock, GetLock, GetRecord, GetService, Health, Instance, ListLocks,
    ListRecords, ListServices, PutCandidate, PutInstance, PutRecord, Record, Revision, RunId, Seq, ShareLock, Subject,
    Transact, Transacted, WaiterId, WaiterNode,
};

use super::{limit, word};
use crate::line::Part;
use crate::show::{self, optional, quoted, token};
use crate::world::World;

pub(super) fn command(verb: &str, part: &mut Part) -> Option<Command> {
    Some(match verb {
        "lock" => acquire(part).into(),
        "share" => ShareLock { asked: acquire(part) }.into(),
        "abandon" => Command::AbandonLock(AbandonLock {
            lock: word(part),
            waiter: WaiterId(word(part).parse().unwrap()),
            since: None,
        }),
        "drop-waiters" => Command::DropWaiters(DropWaiters {
            node: word(part).parse().unwrap(),
            except: part.number("except").map(|run| RunId(u128::from(run))),
        }),
        "break" => Command::BreakLock(BreakLock {
            lock: word(part),
            reason: word(part),
        }),
        "put-record" => Command::PutRecord(PutRecord {
            collection: word(part),
            key: word(part),
            value: word(part),
            ttl_ms: part.number("ttl"),
        }),
        "delete-record" => Command::DeleteRecord(DeleteRecord {
            collection: word(part),
            key: word(part),
        }),
        "register" => Command::PutInstance(PutInstance {
            service: word(part),
            instance: word(part),
            address: word(part),
            ttl_ms: part.number("ttl").unwrap_or(1000),
            health: match part.take("health").as_deref() {
                None => Health::Passing,
                Some("warning") => Health::Warning,
                Some(_) => Health::Critical,
            },
            attributes: part.take("attributes"),
        }),
        "deregister" => Command::DeleteInstance(DeleteInstance {
            service: word(part),
            instance: word(part),
        }),
        "stand" => Command::PutCandidate(PutCandidate {
            election: word(part),
            id: word(part),
            ttl_ms: part.number("ttl").unwrap_or(1000),
            data: part.take("data"),
        }),
        "withdraw" => Command::DeleteCandidate(DeleteCandidate {
            election: word(part),
            id: word(part),
        }),
        _ => return None,
    })
}

pub(super) fn query(world: &World, caller: Caller, verb: &str, part: &mut Part) -> Option<Vec<String>> {
    Some(match verb {
        "get-lock" => {
            let answered = world.query(caller, GetLock { lock: word(part) });
            show::answer(&answered, |lock| vec![show::lock(lock)])
        }
        "full-lock" => show::answer(&world.query(caller, GetFullLock { lock: word(part) }), |full| {
            let mut line = show::lock(&full.lock);
            optional(
                &mut line,
                "modes",
                (!full.modes.is_empty()).then(|| format!("{:?}", full.modes)),
            );
            optional(&mut line, "sharers", Some(full.sharer_count));
            optional(&mut line, "broken", full.broken.as_ref().map(|it| format!("{it:?}")));
            let sharers = full.sharers.iter();
            let sharers = sharers.map(|it| format!("{} token={} expires={}", it.owner, token(it.token), it.expires_ms));
            [line].into_iter().chain(sharers).collect()
        }),
        "locks" => {
            let (limit, after) = (limit(part), part.take("after"));
            let answered = world.query(caller, ListLocks { after, limit });
            show::answer(&answered, |locks| show::list(locks, show::lock))
        }
        "record" => {
            let (collection, key) = (word(part), word(part));
            let answered = world.query(caller, GetRecord { collection, key });
            show::answer(&answered, |found| vec![record(found)])
        }
        "records" => {
            let asked = ListRecords {
                collection: word(part),
                prefix: part.take("prefix").unwrap_or_default(),
                after: part.take("after"),
                limit: limit(part),
            };
            show::answer(&world.query(caller, asked), |list| show::list(list, record))
        }
        "service" => {
            let asked = GetService {
                service: word(part),
                healthy: part.take("healthy").map(|healthy| healthy.parse().unwrap()),
            };
            show::answer(&world.query(caller, asked), |found| {
                let instances = found.instances.iter().map(instance);
                instances.chain([format!("rev={}", found.rev)]).collect()
            })
        }
        "services" => {
            let (after, limit) = (part.take("after"), limit(part));
            show::answer(&world.query(caller, ListServices { after, limit }), |list| {
                show::list(list, |it| format!("{} {} of {}", it.service, it.healthy, it.instances))
            })
        }
        "election" => {
            let answered = world.query(caller, GetElection { election: word(part) });
            show::answer(&answered, |found| vec![election(found)])
        }
        _ => return None,
    })
}

fn acquire(part: &mut Part) -> AcquireLock {
    AcquireLock {
        lock: word(part),
        owner: word(part),
        ttl_ms: part.number("ttl").unwrap_or(5000),
        wait_ms: part.number("wait").unwrap_or(0),
        data: part.take("data"),
        waiter: WaiterId(u128::from(part.number("waiter").unwrap_or(0))),
        home: WaiterNode {
            node: part.number("node").unwrap_or(1),
            run: RunId(u128::from(part.number("run").unwrap_or(1))),
        },
    }
}

/// Parses a line like `txn | if record stock tea rev=3 | if user ada | put-record … | else | send …`. A condition
/// without `rev` requires that its subject is absent.
pub(super) fn transact(parts: &mut [Part], parse: impl Fn(&str, &mut Part) -> Command) -> Command {
    let (mut conditions, mut branches) = (Vec::new(), vec![Vec::new()]);
    for part in parts {
        match word(part).as_str() {
            "if" => conditions.push(Condition {
                subject: subject(part),
                rev: part.number("rev").map(Revision),
            }),
            "else" => branches.push(Vec::new()),
            verb => branches.last_mut().unwrap().push(parse(verb, part)),
        }
    }
    Command::Transact(Transact {
        conditions,
        then: branches.remove(0),
        otherwise: branches.pop().unwrap_or_default(),
    })
}

fn subject(part: &mut Part) -> Subject {
    match word(part).as_str() {
        "record" => Subject::Record {
            collection: word(part),
            key: word(part),
        },
        "user" => Subject::User { user: word(part) },
        "room" => Subject::Room { room: word(part) },
        "message" => Subject::Message {
            room: word(part),
            seq: Seq(word(part).parse().unwrap()),
        },
        "lock" => Subject::Lock { lock: word(part) },
        other => panic!("{other} is no subject"),
    }
}

pub(crate) fn record(it: &Record) -> String {
    let mut line = format!(
        "{} {} = {} rev={}",
        it.collection,
        quoted(&it.key),
        quoted(&it.value),
        it.rev
    );
    optional(&mut line, "expires", it.ttl.map(|ttl| ttl.expires_ms));
    line
}

pub(crate) fn instance(it: &Instance) -> String {
    let mut line = format!("{} at {} {:?} rev={}", it.instance, it.address, it.health, it.rev);
    optional(&mut line, "attributes", it.attributes.as_ref());
    line
}

pub(crate) fn election(it: &Election) -> String {
    let mut line = format!("election {} rev={}", it.election, it.rev);
    if let Some(leader) = &it.leader {
        line += &format!(" led by {} token={}", leader.id, token(leader.token));
        optional(&mut line, "data", leader.data.as_ref());
    }
    let candidates = it.candidates.iter();
    line.extend(candidates.map(|candidate| format!(" {}@{}", candidate.id, candidate.ttl.expires_ms)));
    line
}

pub(crate) fn transacted(done: &Transacted) -> String {
    let results: Vec<String> = done.results.iter().map(show::response).collect();
    let branch = if done.succeeded { "then" } else { "else" };
    format!("{branch} rev={} [{}]", done.rev, results.join(" | "))
}
