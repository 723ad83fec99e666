//! Gives each word of a new segment a number. This runs for every word of every message, so plain ASCII has a fast path.

use std::collections::HashMap;

use foldhash::fast::RandomState;
use tantivy::tokenizer::{TokenStream, Tokenizer};

use crate::throttle::Throttle;
use crate::words::{WORD_BYTES_MAX, WordTokenizer};

/// Stands for a position without a word. Words are numbered from 1.
pub(crate) const GAP: u32 = 0;
/// About the memory that a word takes besides its letters, until the segment is written.
const WORD_OVERHEAD_BYTES: usize = 112;
/// The bit that all digits and lower-case letters have, in each of eight bytes.
const LETTER_BITS: u64 = 0x2020_2020_2020_2020;

#[derive(Default)]
pub(crate) struct Vocabulary {
    /// Words of up to 7 bytes, as little-endian integers.
    short: HashMap<u64, u32, RandomState>,
    long: HashMap<Box<[u8]>, u32, RandomState>,
    long_bytes: usize,
    tokenizer: WordTokenizer,
    /// The current ASCII text in lower case, with zeros between and after its words.
    letters: Vec<u8>,
}

impl Vocabulary {
    /// Returns the number that the next new word gets.
    pub(crate) fn next_number(&self) -> u32 {
        (self.short.len() + self.long.len() + 1) as u32
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.next_number() as usize * WORD_OVERHEAD_BYTES + self.long_bytes
    }

    /// Appends one number for each position of `text`.
    pub(crate) fn split(&mut self, text: &str, numbers: &mut Vec<u32>) {
        // Without an early exit, the compiler checks many bytes at once.
        let is_special = |byte: u8| u8::from(!byte.is_ascii() | (byte == b'+') | (byte == b'#'));
        if text.bytes().fold(0_u8, |any, byte| any | is_special(byte)) == 0 {
            return self.split_ascii(text, numbers);
        }
        let (mut tokenizer, first) = (std::mem::take(&mut self.tokenizer), numbers.len());
        let mut words = tokenizer.token_stream(text);
        while words.advance() {
            numbers.resize(first + words.token().position, GAP);
            numbers.push(self.number(words.token().text.as_bytes()));
        }
        self.tokenizer = tokenizer;
    }

    /// Finds the words with bit masks. A loop over bytes would mispredict a branch at the end of each word.
    fn split_ascii(&mut self, text: &str, numbers: &mut Vec<u32>) {
        let mut letters = std::mem::take(&mut self.letters);
        letters.clear();
        let lower = |byte: &u8| if byte.is_ascii_alphanumeric() { *byte | 0x20 } else { 0 };
        letters.extend(text.as_bytes().iter().map(lower));
        letters.resize(text.len().next_multiple_of(64) + 8, 0);
        let eight_at = |at: usize| u64::from_le_bytes(*letters[at..].first_chunk().expect("the text is padded"));
        let mut previous = 0_u64;
        for block in (0..text.len()).step_by(64) {
            let mut is_letter = 0_u64;
            for part in 0..8 {
                // The multiplication gathers one bit of each byte in the highest byte.
                let bits = (eight_at(block + 8 * part) & LETTER_BITS) >> 5;
                is_letter |= (bits.wrapping_mul(0x0102_0408_1020_4080) >> 56) << (8 * part);
            }
            let mut starts = is_letter & !((is_letter << 1) | (previous >> 63));
            previous = is_letter;
            while starts != 0 {
                let start = block + starts.trailing_zeros() as usize;
                starts &= starts - 1;
                let head = eight_at(start);
                numbers.push(match !head & LETTER_BITS {
                    0 => self.long_number(until_zero(&letters[start..letters.len().min(start + WORD_BYTES_MAX)])),
                    ends => self.short_number(head & (ends ^ (ends - 1))),
                });
            }
        }
        self.letters = letters;
    }

    pub(crate) fn number(&mut self, word: &[u8]) -> u32 {
        match word.len() < 8 && !word.contains(&0) {
            true => self.short_number(word.iter().rfold(0_u64, |key, byte| (key << 8) | u64::from(*byte))),
            false => self.long_number(word),
        }
    }

    #[inline]
    fn short_number(&mut self, word: u64) -> u32 {
        if let Some(number) = self.short.get(&word) {
            return *number;
        }
        let number = self.next_number();
        self.short.insert(word, number);
        number
    }

    fn long_number(&mut self, word: &[u8]) -> u32 {
        if let Some(number) = self.long.get(word) {
            return *number;
        }
        let number = self.next_number();
        self.long.insert(word.into(), number);
        self.long_bytes += word.len();
        number
    }

    /// Returns the words in the order of their bytes, each with its number.
    pub(crate) fn into_sorted(self, throttle: &Throttle) -> impl Iterator<Item = (Box<[u8]>, u32)> {
        let mut tick = throttle.ticker();
        let unpack = |(word, number): (u64, u32)| (Box::<[u8]>::from(until_zero(&word.to_le_bytes())), number);
        // The first 16 bytes decide most comparisons without following a pointer.
        let with_head = |(word, number): (Box<[u8]>, u32)| {
            tick();
            let (mut head, length) = ([0; 16], word.len().min(16));
            head[..length].copy_from_slice(&word[..length]);
            (u128::from_be_bytes(head), word, number)
        };
        let mut words = Vec::from_iter(self.short.into_iter().map(unpack).chain(self.long).map(with_head));
        words.sort_unstable_by(|one, other| {
            tick();
            one.cmp(other)
        });
        words.into_iter().map(|(_, word, number)| (word, number))
    }
}

fn until_zero(bytes: &[u8]) -> &[u8] {
    &bytes[..bytes.iter().position(|byte| *byte == 0).unwrap_or(bytes.len())]
}
