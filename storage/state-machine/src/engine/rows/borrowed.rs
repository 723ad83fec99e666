//! A zero-copy form of a message's row for reading pages. Its strings borrow from the stored bytes.

use bincode::BorrowDecode;

use super::MessageHead;
use crate::engine::codec::Since;
use crate::engine::streaming::Streaming;
use crate::entity::MessageRef;
use crate::ids::{Revision, Seq, UserId};

/// The fields of [`super::MessageRow`], in the same order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, BorrowDecode)]
pub(crate) struct MessageRowRef<'a> {
    pub(crate) head: MessageHead,
    pub(crate) rev: Revision,
    pub(crate) sent_at_ms: u64,
    pub(crate) sender: UserId,
    pub(crate) sender_name: &'a str,
    pub(crate) kind: &'a str,
    pub(crate) client_id: Option<&'a str>,
    pub(crate) reply_to: Option<Seq>,
    pub(crate) attributes: Option<&'a str>,
    pub(crate) text: Option<&'a str>,
    pub(crate) edited_at_ms: Option<u64>,
    pub(crate) redacted_at_ms: Option<u64>,
    pub(crate) thread: Since<4, Option<Seq>>,
    pub(crate) mentions: Since<4, Option<&'a str>>,
    pub(crate) count: Since<4, u64>,
    pub(crate) files: Since<4, &'a [u8]>,
    pub(crate) streaming: Since<5, Streaming>,
    pub(crate) has_edited_extras: Since<5, bool>,
    pub(crate) forward_rev: Since<7, Option<Revision>>,
    pub(crate) assistant: Since<7, Option<&'a str>>,
    pub(crate) buttons: Since<7, &'a [u8]>,
    pub(crate) is_forwarded: Since<7, bool>,
    pub(crate) node_data: Since<7, Option<&'a str>>,
}

impl<'a> MessageRowRef<'a> {
    pub(crate) fn entity(self, room: &'a str, seq: Seq) -> MessageRef<'a> {
        MessageRef {
            room,
            seq,
            rev: self.rev,
            sender: self.sender_name,
            sender_id: Some(self.sender),
            sent_at_ms: self.sent_at_ms,
            kind: self.kind,
            text: self.text,
            client_id: self.client_id,
            reply_to: self.reply_to,
            attributes: self.attributes,
            edited_at_ms: self.edited_at_ms,
            redacted_at_ms: self.redacted_at_ms,
            thread: self.thread.0,
            mentions: self.mentions.0,
            count: self.count.0,
            files: self.files.0,
            streaming: self.streaming.0,
            has_edited_extras: self.has_edited_extras.0,
            is_forward: self.forward_rev.0.is_some(),
            assistant: self.assistant.0,
            buttons: self.buttons.0,
            node_data: self.node_data.0,
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::engine::codec;
    use crate::engine::rows::{MessageRow, Row};

    fn text() -> impl Strategy<Value = String> {
        prop_oneof!["[a-z\"\\\\é刚😀\u{0}\n]{0,40}", Just("x".repeat(70_000))]
    }

    fn number() -> impl Strategy<Value = u64> {
        prop_oneof![0..300_u64, any::<u64>()]
    }

    prop_compose! {
        fn row()(
            (created, sent_at_max_ms, rev, sent_at_ms, sender) in (number(), number(), number(), number(), number()),
            (sender_name, kind) in (text(), text()),
            (client_id, attributes, text) in proptest::option::of((text(), text(), text())).prop_map(|texts| match texts {
                Some((a, b, c)) => (Some(a), Some(b), Some(c)),
                None => (None, None, None),
            }),
            (reply_to, edited_at_ms, redacted_at_ms) in (
                proptest::option::of(number()),
                proptest::option::of(number()),
                proptest::option::of(number()),
            ),
            (thread, mentions, count) in (proptest::option::of(number()), proptest::option::of(text()), number()),
        ) -> MessageRow {
            MessageRow {
                head: MessageHead { created_rev: Revision(created), sent_at_max_ms },
                rev: Revision(rev),
                sent_at_ms,
                sender: UserId(sender),
                sender_name,
                kind,
                client_id,
                reply_to: reply_to.map(Seq),
                attributes,
                text,
                edited_at_ms,
                redacted_at_ms,
                thread: Since(thread.map(Seq)),
                mentions: Since(mentions),
                count: Since(count),
                files: Since(vec![7; (count % 3) as usize]),
                streaming: Since([Streaming::Never, Streaming::Finished(Revision(rev))][(sender % 2) as usize]),
                has_edited_extras: Since(created % 4 == 0),
                forward_rev: Since((created % 3 == 0).then_some(Revision(rev))),
                assistant: Since((created % 5 == 0).then(|| "Tea".to_owned())),
                buttons: Since(vec![8; (sender % 3) as usize]),
                is_forwarded: Since(created % 5 == 0),
                node_data: Since((created % 5 == 0).then(|| "{}".to_owned())),
            }
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(300))]

        #[test]
        fn borrowed_and_owned_decoding_agree(row in row(), damage in any::<(usize, u8)>(), cut in any::<usize>()) {
            let bytes = row.to_bytes();
            let borrowed = codec::borrow_decode_formed::<MessageRowRef<'_>>(MessageRow::KIND, &bytes).unwrap();
            prop_assert_eq!((borrowed.head, borrowed.sender), (row.head, row.sender));
            let message = row.entity("r".to_owned(), Seq(1));
            prop_assert_eq!(message.borrowed(), borrowed.entity("r", Seq(1)));
            prop_assert_eq!(borrowed.entity("r", Seq(1)).to_message(), message);

            // Both decoders must reject damaged bytes, or decode them to the same row.
            let mut damaged = bytes.clone();
            let index = damage.0 % damaged.len();
            damaged[index] ^= damage.1;
            for bytes in [&damaged[..], &bytes[..cut % bytes.len()], &[&bytes[..], &[0]].concat()] {
                let owned = codec::decode_formed::<MessageRow>(MessageRow::KIND, bytes).map(|row| row.entity("r".to_owned(), Seq(1)));
                let borrowed = codec::borrow_decode_formed::<MessageRowRef<'_>>(MessageRow::KIND, bytes).map(|row| row.entity("r", Seq(1)).to_message());
                prop_assert_eq!(owned.ok(), borrowed.ok());
            }
        }
    }
}
