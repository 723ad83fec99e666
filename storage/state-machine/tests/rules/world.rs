//! An in-memory store for tests, which acts as a replica without a log or network.

use proptest::strategy::Strategy;
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};
use quorate_state_machine::feeds::journal;
use quorate_state_machine::feeds::user_feed::{GetFeedAt, may_concern};
use quorate_state_machine::{
    Caller, Command, Conditions, CreateUser, EntryMeta, Envelope, FeedPage, GetFeed, GetFeedByRooms, GetPage,
    ListMemberships, Memory, Message, NewMessage, Outcome, Overlay, Page, PageBounds, Position, Query, QueryResult,
    Revision, RoomId, RowCache, SendMessages, SpaceId, TypedQuery, UserId, apply, query, state_hash,
};

#[derive(Debug, Clone, Default)]
pub(crate) struct World {
    pub(crate) memory: Memory,
    /// The row cache, which is carried from one entry to the next, as on a node.
    cache: RowCache,
}

impl World {
    pub(crate) fn from_memory(memory: Memory) -> Self {
        Self {
            memory,
            ..Self::default()
        }
    }

    /// Applies the commands as one entry, with one overlay and one write.
    pub(crate) fn entry(&mut self, meta: EntryMeta, commands: &[Envelope]) -> Vec<Outcome> {
        let mut state = Overlay::with_cache(self.memory.snapshot(), std::mem::take(&mut self.cache));
        let outcomes: Vec<Outcome> = commands
            .iter()
            .map(|command| apply(&mut state, meta, command.clone()).unwrap())
            .collect();
        journal::record(&mut state, SpaceId::MAIN, &outcomes).unwrap();
        let (changes, cache) = state.into_changes_and_cache();
        self.memory.write(changes);
        self.cache = cache;
        outcomes
    }

    pub(crate) fn apply(&mut self, meta: EntryMeta, command: &Envelope) -> Outcome {
        self.entry(meta, std::slice::from_ref(command)).swap_remove(0)
    }

    pub(crate) fn query<Q: TypedQuery>(&self, caller: Caller, question: Q) -> QueryResult<Q::Answer> {
        let mut asked = Query {
            space: SpaceId::MAIN,
            caller,
            question,
        };
        query(&self.memory, &mut asked).unwrap()
    }

    /// Reads a page of a room's history, with its messages.
    pub(crate) fn page(
        &self,
        caller: Caller,
        room: &str,
        from: Page,
        limit: u32,
    ) -> QueryResult<(Vec<Message>, PageBounds)> {
        let mut messages = Vec::new();
        let answered = self.query(
            caller,
            GetPage {
                room: room.to_owned(),
                from,
                limit,
                sink: &mut messages,
            },
        );
        QueryResult {
            epoch: answered.epoch,
            revision: answered.revision,
            answer: answered.answer.map(|ends| (messages, ends)),
            as_admin: answered.as_admin,
        }
    }

    /// Reads the caller's feed after a position from the journal, as a node does.
    pub(crate) fn user_feed(&self, caller: Caller, after: Position) -> QueryResult<FeedPage> {
        let (through, user, rooms) = self.memberships(&caller);
        let query = GetFeed {
            user,
            after,
            through,
            rooms: &rooms,
        };
        self.query(caller, query)
    }

    /// Like `user_feed`. Also checks that reading only the revisions that may concern the caller gives the same.
    pub(crate) fn checked_user_feed(&self, caller: Caller, after: Position) -> QueryResult<FeedPage> {
        let (through, user, rooms) = self.memberships(&caller);
        let query = GetFeed {
            user,
            after,
            through,
            rooms: &rooms,
        };
        let whole = self.query(caller.clone(), query.clone());
        let since = Revision(after.revision.0 - u64::from(after.index != Position::WHOLE));
        let from = Position::after(after.epoch, after.space, since);
        let changes = journal::after(&self.memory, SpaceId::MAIN, from, usize::MAX).unwrap();
        let is_selected = |change: &&journal::Change| change.touched.iter().any(|it| may_concern(*it, user, &rooms));
        let selected: Vec<_> = changes.iter().flatten().filter(is_selected).map(|it| it.rev).collect();
        let part = self.query(caller, GetFeedAt::new(query, &selected));
        match (&whole.answer, &part.answer) {
            (Ok(whole), Ok(part)) if whole.more => assert!(part.news.starts_with(&whole.news)),
            (whole, part) => assert_eq!(whole, part),
        }
        whole
    }

    /// Like `user_feed`, but reads the rooms instead of the journal of changes, as a node does for a client that is far
    /// behind.
    pub(crate) fn user_feed_by_rooms(&self, caller: Caller, after: Position) -> QueryResult<FeedPage> {
        let (through, user, rooms) = self.memberships(&caller);
        let query = GetFeedByRooms {
            user,
            after,
            through,
            rooms: &rooms,
        };
        self.query(caller, query)
    }

    pub(crate) fn memberships(&self, caller: &Caller) -> (Revision, UserId, Vec<RoomId>) {
        let known = self.query(caller.clone(), ListMemberships);
        let (user, mut rooms) = known
            .answer
            .map_or((UserId::ROOT, Vec::new()), |known| (known.user, known.rooms));
        rooms.sort_unstable();
        (known.revision, user, rooms)
    }

    pub(crate) fn hash(&self) -> u128 {
        state_hash(&self.memory).unwrap()
    }
}

/// The password hash of every user that [`create_user`] creates.
pub(crate) const PASSWORD_HASH: &str = "hash";

/// Returns a command in which root sends one message as a batch.
pub(crate) fn send_text(room: &str, text: &str) -> Envelope {
    let message = NewMessage {
        text: text.to_owned(),
        ..NewMessage::default()
    };
    root(Command::SendMessages(SendMessages {
        room: room.to_owned(),
        messages: vec![message],
        batch: true,
    }))
}

pub(crate) fn root(command: Command) -> Envelope {
    Envelope {
        space: SpaceId::MAIN,
        caller: Caller::Root,
        request_id: String::new(),
        idempotency: None,
        conditions: Conditions::default(),
        command,
    }
}

pub(crate) fn create_user(user: &str) -> Envelope {
    root(Command::CreateUser(CreateUser {
        user: user.to_owned(),
        display_name: None,
        email: None,
        password_hash: Some(PASSWORD_HASH.to_owned()),
        attributes: None,
    }))
}

/// Returns whether the tests run as a part of `make test-long`.
pub(crate) fn is_long_run() -> bool {
    std::env::var_os("QUORATE_TEST_LONG").is_some()
}

/// Returns `cases` in a long run, and a quarter of them otherwise.
pub(crate) fn cases_in_this_run(cases: u32) -> u32 {
    if is_long_run() { cases } else { cases / 4 }
}

/// Checks a property with a fixed seed, so that every run has the same cases. Reports the smallest case that fails.
pub(crate) fn seeded<S: Strategy>(cases: u32, strategy: S, check: impl Fn(S::Value)) {
    let config = Config {
        cases,
        failure_persistence: None,
        ..Config::default()
    };
    let mut runner = TestRunner::new_with_rng(config, TestRng::from_seed(RngAlgorithm::ChaCha, &[7; 32]));
    let checked = runner.run(&strategy, |case| {
        check(case);
        Ok(())
    });
    checked.unwrap();
}
