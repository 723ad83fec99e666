//! A minimal gRPC client for etcd, built on Tonic. The field numbers come from `rpc.proto`, `kv.proto` and
//! `v3lock.proto`. Only a few fields are needed, so the Protocol Buffers encoding is written by hand.

use axum::http::uri::PathAndQuery;
use bytes::{Buf, BufMut, Bytes, BytesMut};
use tonic::client::Grpc;
use tonic::codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};
use tonic::transport::Channel;
use tonic::{Request, Status};

const PUT: &str = "/etcdserverpb.KV/Put";
const RANGE: &str = "/etcdserverpb.KV/Range";
const STATUS: &str = "/etcdserverpb.Maintenance/Status";
const LEASE_GRANT: &str = "/etcdserverpb.Lease/LeaseGrant";
const LOCK: &str = "/v3lockpb.Lock/Lock";
const UNLOCK: &str = "/v3lockpb.Lock/Unlock";

/// The Protocol Buffers wire types.
const VARINT: u64 = 0;
const FIXED_64: u64 = 1;
const LENGTH: u64 = 2;
const FIXED_32: u64 = 5;

#[derive(Debug)]
pub(super) struct Put {
    pub(super) key: Bytes,
    pub(super) value: Bytes,
}

/// A range request. It is linearizable, which is etcd's default.
#[derive(Debug)]
pub(super) struct Range {
    pub(super) key: Bytes,
    /// The exclusive end of the range. If it is empty, only `key` is read.
    pub(super) end: Bytes,
    pub(super) limit: u64,
}

/// The id of the member that answered a status request, and the id of its leader (0 if it knows none).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct MemberStatus {
    pub(super) member: u64,
    pub(super) leader: u64,
}

pub(super) async fn put(channel: &Channel, put: &Put) -> Result<(), Status> {
    call(channel, PUT, put.encode()).await.map(drop)
}

/// Returns the values in the range, in key order.
pub(super) async fn range(channel: &Channel, range: &Range) -> Result<Vec<Bytes>, Status> {
    values(call(channel, RANGE, range.encode()).await?).ok_or_else(|| malformed(RANGE))
}

pub(super) async fn member_status(channel: &Channel) -> Result<MemberStatus, Status> {
    MemberStatus::decode(call(channel, STATUS, Bytes::new()).await?).ok_or_else(|| malformed(STATUS))
}

pub(super) async fn grant_lease(channel: &Channel, lease: u64, ttl_s: u64) -> Result<(), Status> {
    let mut request = BytesMut::new();
    put_number(&mut request, 1, ttl_s);
    put_number(&mut request, 2, lease);
    call(channel, LEASE_GRANT, request.freeze()).await.map(drop)
}

/// Waits for the lock, and returns the key that holds it.
pub(super) async fn lock(channel: &Channel, name: &[u8], lease: u64) -> Result<Bytes, Status> {
    let mut request = BytesMut::new();
    put_bytes(&mut request, 1, name);
    put_number(&mut request, 2, lease);
    let mut answer = call(channel, LOCK, request.freeze()).await?;
    loop {
        if let (2, Field::Bytes(key)) = field(&mut answer).ok_or_else(|| malformed(LOCK))? {
            return Ok(key);
        }
    }
}

pub(super) async fn unlock(channel: &Channel, key: &[u8]) -> Result<(), Status> {
    let mut request = BytesMut::new();
    put_bytes(&mut request, 1, key);
    call(channel, UNLOCK, request.freeze()).await.map(drop)
}

fn malformed(path: &str) -> Status {
    Status::data_loss(format!("the response to {path} is malformed"))
}

async fn call(channel: &Channel, path: &'static str, request: Bytes) -> Result<Bytes, Status> {
    let mut grpc = Grpc::new(channel.clone());
    grpc.ready()
        .await
        .map_err(|error| Status::unavailable(error.to_string()))?;
    let path = PathAndQuery::from_static(path);
    Ok(grpc.unary(Request::new(request), path, RawCodec).await?.into_inner())
}

/// A codec that passes bytes through unchanged. The caller encodes and decodes the messages.
#[derive(Debug, Default, Clone, Copy)]
struct RawCodec;

impl Codec for RawCodec {
    type Encode = Bytes;
    type Decode = Bytes;
    type Encoder = Self;
    type Decoder = Self;

    fn encoder(&mut self) -> Self {
        Self
    }

    fn decoder(&mut self) -> Self {
        Self
    }
}

impl Encoder for RawCodec {
    type Item = Bytes;
    type Error = Status;

    fn encode(&mut self, item: Bytes, to: &mut EncodeBuf<'_>) -> Result<(), Status> {
        to.put(item);
        Ok(())
    }
}

impl Decoder for RawCodec {
    type Item = Bytes;
    type Error = Status;

    fn decode(&mut self, from: &mut DecodeBuf<'_>) -> Result<Option<Bytes>, Status> {
        Ok(Some(from.copy_to_bytes(from.remaining())))
    }
}

impl Put {
    fn encode(&self) -> Bytes {
        let mut out = BytesMut::with_capacity(self.key.len() + self.value.len() + 16);
        put_bytes(&mut out, 1, &self.key);
        put_bytes(&mut out, 2, &self.value);
        out.freeze()
    }
}

impl Range {
    fn encode(&self) -> Bytes {
        let mut out = BytesMut::with_capacity(self.key.len() + self.end.len() + 16);
        put_bytes(&mut out, 1, &self.key);
        if !self.end.is_empty() {
            put_bytes(&mut out, 2, &self.end);
        }
        put_number(&mut out, 3, self.limit);
        out.freeze()
    }
}

/// Extracts the values of a `RangeResponse`. Field 2 is a `KeyValue`, whose field 5 is the value. That field is absent
/// if the value is empty.
fn values(mut answer: Bytes) -> Option<Vec<Bytes>> {
    let mut found = Vec::new();
    while answer.has_remaining() {
        if let (2, Field::Bytes(mut pair)) = field(&mut answer)? {
            let mut value = Bytes::new();
            while pair.has_remaining() {
                if let (5, Field::Bytes(bytes)) = field(&mut pair)? {
                    value = bytes;
                }
            }
            found.push(value);
        }
    }
    Some(found)
}

impl MemberStatus {
    /// Decodes a `StatusResponse`. Field 1 is a header, whose field 2 is the member. Field 4 is the leader.
    fn decode(mut answer: Bytes) -> Option<Self> {
        let mut this = Self { member: 0, leader: 0 };
        while answer.has_remaining() {
            match field(&mut answer)? {
                (1, Field::Bytes(mut header)) => {
                    while header.has_remaining() {
                        if let (2, Field::Number(member)) = field(&mut header)? {
                            this.member = member;
                        }
                    }
                }
                (4, Field::Number(leader)) => this.leader = leader,
                _ => {}
            }
        }
        Some(this)
    }
}

enum Field {
    Number(u64),
    Bytes(Bytes),
    /// A fixed-width field, whose value is skipped.
    Fixed,
}

/// Reads the next field and its number. Returns `None` if the bytes are malformed.
fn field(from: &mut Bytes) -> Option<(u64, Field)> {
    let tag = varint(from)?;
    let field = match tag & 7 {
        VARINT => Field::Number(varint(from)?),
        LENGTH => {
            let length = usize::try_from(varint(from)?).ok()?;
            Field::Bytes((length <= from.len()).then(|| from.split_to(length))?)
        }
        fixed @ (FIXED_64 | FIXED_32) => {
            let length = if fixed == FIXED_64 { 8 } else { 4 };
            (length <= from.len()).then(|| from.advance(length))?;
            Field::Fixed
        }
        _ => return None,
    };
    Some((tag >> 3, field))
}

fn varint(from: &mut Bytes) -> Option<u64> {
    let mut value = 0;
    for shift in (0..64).step_by(7) {
        let byte = from.try_get_u8().ok()?;
        value |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(value);
        }
    }
    None
}

fn put_varint(out: &mut BytesMut, mut value: u64) {
    while value >= 0x80 {
        out.put_u8(value as u8 | 0x80);
        value >>= 7;
    }
    out.put_u8(value as u8);
}

fn put_number(out: &mut BytesMut, field: u64, number: u64) {
    put_varint(out, field << 3 | VARINT);
    put_varint(out, number);
}

fn put_bytes(out: &mut BytesMut, field: u64, bytes: &[u8]) {
    put_varint(out, field << 3 | LENGTH);
    put_varint(out, bytes.len() as u64);
    out.put_slice(bytes);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_are_encoded_as_etcd_expects() {
        let put = Put {
            key: "k".into(),
            value: vec![b'v'; 300].into(),
        };
        let mut expected = b"\x0a\x01k\x12\xac\x02".to_vec();
        expected.extend([b'v'; 300]);
        assert_eq!(put.encode(), expected);
        let mut range = Range {
            key: "a".into(),
            end: "b".into(),
            limit: 50,
        };
        assert_eq!(range.encode(), &b"\x0a\x01a\x12\x01b\x18\x32"[..]);
        range.end = Bytes::new();
        assert_eq!(range.encode(), &b"\x0a\x01a\x18\x32"[..]);
    }

    #[test]
    fn valid_responses_are_decoded_and_malformed_ones_are_refused() {
        // A header (cluster 1, member 7, revision 3), a pair (key, revisions, version, value), a pair without a value,
        // and the fields `more` and `count`.
        let answer = b"\x0a\x06\x08\x01\x10\x07\x18\x03\x12\x0c\x0a\x01k\x10\x02\x18\x02\x20\x01\x2a\x01v\x12\x03\x0a\x01l\x18\x01\x20\x02";
        let found = values(Bytes::from_static(answer)).expect("it is well-formed");
        assert_eq!(found, [&b"v"[..], b""]);
        assert_eq!(values(Bytes::new()), Some(vec![]));
        // A header (member 7), version, size, leader 300, and two fixed-width fields, which etcd itself never sends.
        let answer = b"\x0a\x02\x10\x07\x12\x063.4.23\x18\x80\x01\x20\xac\x02\x55aaaa\x59bbbbbbbb";
        let found = MemberStatus::decode(Bytes::from_static(answer)).expect("it is well-formed");
        assert_eq!(found, MemberStatus { member: 7, leader: 300 });
        for cut in [
            &b"\x12\x09\x0a"[..],
            b"\x12",
            b"\x13",
            b"\x08\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff",
            b"\x55aa",
        ] {
            assert_eq!(values(Bytes::from_static(cut)), None, "{cut:?}");
            assert_eq!(MemberStatus::decode(Bytes::from_static(cut)), None, "{cut:?}");
        }
    }
}
