//! Parses a lossless WebP stream (RFC 9649, section 3) just far enough to count its prefix code groups. The decoder
//! builds tables for every group, and a file can demand 8 KiB of tables with about 30 bytes, up to 65,536 times.

use super::Size;
use super::cost::pixels;

/// Width and height are 14-bit fields.
const SIDE_MAX: u32 = 1 << 14;
const LITERALS: usize = 256;
const LENGTH_CODES: usize = 24;
const DISTANCE_CODES: usize = 40;
const CODE_BITS_MAX: usize = 15;
/// The order in which the code lengths of the code-length code appear in a stream.
const LENGTHS_ORDER: [usize; 19] = [17, 18, 0, 1, 2, 3, 4, 5, 16, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15];

/// Returns the number of prefix code groups, or `None` if the stream is damaged. `stream` starts after the header.
pub(super) fn groups(stream: &[u8], (mut width, height): Size) -> Option<u64> {
    if width > SIDE_MAX || height > SIDE_MAX {
        return None;
    }
    let mut bits = Bits { stream, at: 0 };
    let mut seen = [false; 4];
    while bits.take(1)? == 1 {
        let transform = bits.take(2)?;
        if std::mem::replace(&mut seen[transform], true) {
            return None;
        }
        match transform {
            0 | 1 => drop(bits.block_image((width, height))?),
            2 => {}
            _ => {
                let colours = bits.take(8)? + 1;
                bits.image(colours as u64)?;
                // With few colours, several pixels are packed into one.
                width = width.div_ceil(1 << [16, 4, 2].iter().filter(|most| colours <= **most).count());
            }
        }
    }
    bits.cache_size()?;
    match bits.take(1)? {
        0 => Some(1),
        _ => Some(bits.block_image((width, height))? + 1),
    }
}

struct Bits<'a> {
    stream: &'a [u8],
    at: usize,
}

/// A canonical prefix code: how many codes each length has, and the symbols in the order of their codes.
struct Code {
    counts: [usize; CODE_BITS_MAX + 1],
    symbols: Vec<usize>,
}

impl Bits<'_> {
    fn take(&mut self, count: usize) -> Option<usize> {
        let mut value = 0;
        for index in 0..count {
            value |= usize::from(self.stream.get(self.at / 8)? >> (self.at % 8) & 1) << index;
            self.at += 1;
        }
        Some(value)
    }

    fn cache_size(&mut self) -> Option<usize> {
        match self.take(1)? {
            0 => Some(0),
            _ => self.take(4).filter(|bits| *bits <= 11).map(|bits| 1 << bits),
        }
    }

    /// Skips an image that has one pixel per block of the picture. Returns the same value as `image`.
    fn block_image(&mut self, (width, height): Size) -> Option<u64> {
        let block = 4 << self.take(3)?;
        self.image(pixels((width.div_ceil(block), height.div_ceil(block))))
    }

    /// Skips an image and returns the largest value of `red << 8 | green` in it. Only literals need to be examined,
    /// because back-references and the colour cache repeat earlier pixels.
    fn image(&mut self, pixels: u64) -> Option<u64> {
        let cache_size = self.cache_size()?;
        let green = self.code(LITERALS + LENGTH_CODES + cache_size)?;
        let (red, blue, alpha) = (self.code(LITERALS)?, self.code(LITERALS)?, self.code(LITERALS)?);
        let distance = self.code(DISTANCE_CODES)?;
        let (mut done, mut largest) = (0, 0);
        while done < pixels {
            let symbol = self.symbol(&green)?;
            if symbol < LITERALS {
                largest = largest.max(self.symbol(&red)? << 8 | symbol);
                self.symbol(&blue)?;
                self.symbol(&alpha)?;
            } else if symbol < LITERALS + LENGTH_CODES {
                done += self.with_extra_bits(symbol - LITERALS)? as u64;
                let distance = self.symbol(&distance)?;
                self.with_extra_bits(distance)?;
            }
            done += 1;
        }
        Some(largest as u64)
    }

    /// Reads the extra bits of a length or distance, and returns the value minus one.
    fn with_extra_bits(&mut self, prefix: usize) -> Option<usize> {
        if prefix < 4 {
            return Some(prefix);
        }
        let extra = prefix / 2 - 1;
        Some(((2 + prefix % 2) << extra) + self.take(extra)?)
    }

    fn code(&mut self, alphabet: usize) -> Option<Code> {
        if self.take(1)? == 1 {
            let (has_second, first_bits) = (self.take(1)? == 1, 1 + 7 * self.take(1)?);
            let mut code = Code::of(&[]);
            code.symbols.push(self.take(first_bits)?);
            if has_second {
                code.symbols.push(self.take(8)?);
            }
            code.counts[1] = code.symbols.len();
            return code.symbols.iter().all(|symbol| *symbol < alphabet).then_some(code);
        }
        let mut lengths = [0; LENGTHS_ORDER.len()];
        for symbol in &LENGTHS_ORDER[..4 + self.take(4)?] {
            lengths[*symbol] = self.take(3)?;
        }
        let of_lengths = Code::of(&lengths);
        let mut left = alphabet;
        if self.take(1)? == 1 {
            let count_bits = 2 + 2 * self.take(3)?;
            left = 2 + self.take(count_bits)?;
        }
        let (mut lengths, mut last) = (Vec::new(), 8);
        while left > 0 && lengths.len() < alphabet {
            let (length, times) = match self.symbol(&of_lengths)? {
                16 => (last, 3 + self.take(2)?),
                17 => (0, 3 + self.take(3)?),
                18 => (0, 11 + self.take(7)?),
                length => (length, 1),
            };
            last = if length == 0 { last } else { length };
            lengths.resize(lengths.len() + times, length);
            left -= 1;
        }
        (lengths.len() <= alphabet).then(|| Code::of(&lengths))
    }

    fn symbol(&mut self, code: &Code) -> Option<usize> {
        if let [only] = code.symbols[..] {
            return Some(only);
        }
        // `rank` is the index of the bits read so far among the codes of that length.
        let (mut rank, mut shorter) = (0, 0);
        for count in &code.counts[1..] {
            rank = rank * 2 + self.take(1)?;
            if rank < *count {
                return Some(code.symbols[shorter + rank]);
            }
            (rank, shorter) = (rank - count, shorter + count);
        }
        None
    }
}

impl Code {
    fn of(lengths: &[usize]) -> Self {
        let mut symbols: Vec<usize> = (0..lengths.len()).filter(|symbol| lengths[*symbol] > 0).collect();
        symbols.sort_by_key(|symbol| lengths[*symbol]);
        let mut counts = [0; CODE_BITS_MAX + 1];
        symbols.iter().for_each(|symbol| counts[lengths[*symbol]] += 1);
        Self { counts, symbols }
    }
}
