//! Bounded collections for request bodies. A parsed element takes many times the memory of its text, so each collection
//! keeps only as many elements as the route needs to accept or refuse it.

use std::collections::BTreeMap;
use std::fmt;
use std::marker::PhantomData;

use serde::de::{IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};

/// A list that keeps at most `MAX + 1` elements, which is enough for the route to detect that there are too many.
#[derive(Debug, Serialize)]
pub(crate) struct List<T, const MAX: usize>(pub(crate) Vec<T>);

/// Like `List`, but drops duplicates. An element may be repeated any number of times.
pub(crate) struct Set<const MAX: usize>(pub(crate) Vec<String>);

/// Like `List`, but for the entries of an object. If a key is repeated, the last value wins.
pub(crate) struct Map<T, const MAX: usize>(pub(crate) BTreeMap<String, T>);

impl<T, const MAX: usize> List<T, MAX> {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl<T, const MAX: usize> Default for List<T, MAX> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

struct BoundedVisitor<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de>, const MAX: usize> Deserialize<'de> for List<T, MAX> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_seq(BoundedVisitor::<Self>(PhantomData))
    }
}

impl<'de, T: Deserialize<'de>, const MAX: usize> Visitor<'de> for BoundedVisitor<List<T, MAX>> {
    type Value = List<T, MAX>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut elements: A) -> Result<Self::Value, A::Error> {
        let mut kept = Vec::new();
        while let Some(element) = elements.next_element()? {
            kept.push(element);
            if kept.len() > MAX {
                IgnoredAny.visit_seq(elements)?;
                break;
            }
        }
        Ok(List(kept))
    }
}

impl<'de, const MAX: usize> Deserialize<'de> for Set<MAX> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_seq(BoundedVisitor::<Self>(PhantomData))
    }
}

impl<'de, const MAX: usize> Visitor<'de> for BoundedVisitor<Set<MAX>> {
    type Value = Set<MAX>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut elements: A) -> Result<Self::Value, A::Error> {
        let mut kept = Vec::new();
        while let Some(element) = elements.next_element()? {
            if kept.len() <= MAX && !kept.contains(&element) {
                kept.push(element);
            }
        }
        Ok(Set(kept))
    }
}

impl<'de, T: Deserialize<'de>, const MAX: usize> Deserialize<'de> for Map<T, MAX> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(BoundedVisitor::<Self>(PhantomData))
    }
}

impl<'de, T: Deserialize<'de>, const MAX: usize> Visitor<'de> for BoundedVisitor<Map<T, MAX>> {
    type Value = Map<T, MAX>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<Self::Value, A::Error> {
        let mut kept = BTreeMap::new();
        while let Some((key, value)) = members.next_entry()? {
            kept.insert(key, value);
            if kept.len() > MAX {
                IgnoredAny.visit_map(members)?;
                break;
            }
        }
        Ok(Map(kept))
    }
}
