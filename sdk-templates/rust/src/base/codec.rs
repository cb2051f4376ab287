//! Values and records as bytes. Nothing here names a message, a code or a bound.

/// What is wrong with bytes, or with a value that cannot be written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{problem} at byte {offset}")]
pub struct CodecError {
    /// What is wrong, in two or three words.
    pub problem: &'static str,
    /// The offset of the problem in the record's value.
    pub offset: usize,
}

/// Why a value cannot be written.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{text}")]
pub struct EncodeError {
    mistake: CodecError,
    /// Names the field and its limit where there is one, which tell a caller more than an offset.
    text: String,
}

impl From<EncodeError> for CodecError {
    fn from(error: EncodeError) -> Self {
        error.mistake
    }
}

type Result<T> = std::result::Result<T, CodecError>;

/// A group of fields in wire order.
pub trait Record: Sized {
    /// Bytes behind the last field are ignored.
    const OPEN: bool = false;

    /// Writes the fields.
    fn write(&self, w: &mut Writer);

    /// Writes the later fields of a list item, which travel in the carriers of its list.
    fn write_later(&self, _w: &mut Writer) {}

    /// Returns the encoded size of the later fields, which is 0 if none is set.
    fn later_size(&self) -> usize {
        let mut w = Writer::default();
        self.write_later(&mut w);
        w.bytes.len()
    }

    /// Reads the fields.
    ///
    /// # Errors
    ///
    /// The first structural mistake.
    fn read(r: &mut Reader<'_>) -> Result<Self>;

    /// Returns the value as bytes. Those of a list item include its later fields, so that they are checked and counted.
    ///
    /// # Errors
    ///
    /// The first mistake.
    fn encode(&self) -> std::result::Result<Vec<u8>, EncodeError> {
        let mut w = Writer::default();
        self.write(&mut w);
        self.write_later(&mut w);
        let size = w.bytes.len();
        w.field("record", "record_value_max").fits(size, RECORD_VALUE_MAX, "bytes");
        w.mistake.map_or(Ok(w.bytes), Err)
    }

    /// Reads a value.
    ///
    /// # Errors
    ///
    /// The first structural mistake, else the first one of size (D-9).
    fn decode(bytes: &[u8]) -> Result<Self> {
        let mut r = Reader { bytes, end: bytes.len(), next: 0, at: 0, oversize: None };
        let value = r.fields(bytes.len(), u64::MAX, Self::OPEN)?;
        r.oversize.map_or(Ok(value), Err)
    }
}

/// What the length of a record can say.
const RECORD_VALUE_MAX: u64 = 0xffff;

/// A number of the wire, big-endian, and in two's complement if it has a sign.
pub trait Number: Copy + Into<i128> {
    /// Reads one.
    ///
    /// # Errors
    ///
    /// It is cut off.
    fn take(r: &mut Reader<'_>) -> Result<Self>;
    /// Writes one.
    fn put(self, w: &mut Writer);
}

macro_rules! numbers {
    ($($name:ident),*) => {
        $(impl Number for $name {
            fn take(r: &mut Reader<'_>) -> Result<Self> {
                Ok(Self::from_be_bytes(r.array()?))
            }
            fn put(self, w: &mut Writer) {
                w.bytes.extend(self.to_be_bytes());
            }
        })*
        #[allow(dead_code, reason = "the specification decides which types fields have")]
        impl Reader<'_> {
            $(pub(crate) fn $name(&mut self) -> Result<$name> { self.number() })*
        }
        #[allow(dead_code, reason = "the specification decides which types fields have")]
        impl Writer {
            $(pub(crate) fn $name(&mut self, value: $name) { value.put(self); })*
        }
    };
}
numbers!(u8, u16, u32, u64, i32, i64);

/// An enumeration that has no other values.
pub trait Closed: Copy {
    /// What it is on the wire.
    type Number: Number;
    /// Returns the value with that number.
    fn known(number: Self::Number) -> Option<Self>;
    /// Returns the number of the value.
    fn number(self) -> Self::Number;
}

/// An element of a carrier: the later fields that one capability adds to one item of a list.
pub(crate) trait Later: Record {
    type Item;

    /// Returns the element for an item, or None if the item has none of the fields set.
    fn of(index: u32, item: &Self::Item) -> Option<Self>;

    fn index(&self) -> u32;

    /// Moves the fields into their item. False: the item's variant lacks one of them.
    fn merge(self, item: &mut Self::Item) -> bool;

    /// Returns the carrier of a list, or None if it would be empty.
    fn carrier(items: &[Self::Item]) -> Option<Vec<Self>> {
        let elements: Vec<Self> = items.iter().zip(0..).filter_map(|(item, index)| Self::of(index, item)).collect();
        (!elements.is_empty()).then_some(elements)
    }
}

/// How the end of a list is found.
#[derive(Clone, Copy)]
pub(crate) enum Ends {
    /// By a count of so many bits in front of it.
    Count(u32),
    /// By a flag in front of each element, and one that ends the list.
    Flags,
    /// By the end of the value.
    #[allow(dead_code, reason = "the specification decides how lists end")]
    Value,
}

/// Reads the fields of a value. A structural mistake ends the reading at once. One of size is kept until the end,
/// because a structural one behind it decides (D-9).
pub struct Reader<'a> {
    bytes: &'a [u8],
    end: usize, // of the part that is read
    next: usize,
    at: usize, // first byte of the field that was read last
    oversize: Option<CodecError>,
}

impl<'a> Reader<'a> {
    fn broken<T>(&self, problem: &'static str) -> Result<T> {
        Err(CodecError { problem, offset: self.at })
    }

    fn too_large(&mut self, problem: &'static str, offset: usize) {
        if self.oversize.is_none_or(|first| offset < first.offset) {
            self.oversize = Some(CodecError { problem, offset });
        }
    }

    fn left(&self) -> usize {
        self.end - self.next
    }

    /// Whether bytes remain.
    pub(crate) fn more(&self) -> bool {
        self.left() > 0
    }

    fn take(&mut self, size: usize) -> Result<&'a [u8]> {
        self.at = self.next;
        if size > self.left() {
            return self.broken("truncated");
        }
        self.next += size;
        Ok(&self.bytes[self.at..self.next])
    }

    pub(crate) fn array<const N: usize>(&mut self) -> Result<[u8; N]> {
        let mut bytes = [0; N];
        bytes.copy_from_slice(self.take(N)?);
        Ok(bytes)
    }

    pub(crate) fn number<N: Number>(&mut self) -> Result<N> {
        N::take(self)
    }

    pub(crate) fn ranged<N: Number>(&mut self, min: i128, max: i128) -> Result<N> {
        let number: N = self.number()?;
        if !(min..=max).contains(&number.into()) {
            self.too_large("out of range", self.at);
        }
        Ok(number)
    }

    /// Reads a real number. The limits are finite, so NaN and the infinities are out of range.
    #[allow(dead_code, reason = "the specification decides which types fields have")]
    pub(crate) fn f64(&mut self, min: f64, max: f64) -> Result<f64> {
        let number = f64::from_be_bytes(self.array()?);
        if !(min..=max).contains(&number) {
            self.too_large("out of range", self.at);
        }
        Ok(number)
    }

    pub(crate) fn non_zero<N: Number>(&mut self) -> Result<N> {
        let number: N = self.number()?;
        if number.into() == 0 { self.broken("zero") } else { Ok(number) }
    }

    #[allow(dead_code, reason = "the specification decides which checks fields have")]
    pub(crate) fn ranged_non_zero<N: Number>(&mut self, min: i128, max: i128) -> Result<N> {
        let number: N = self.ranged(min, max)?;
        if number.into() == 0 { self.broken("zero") } else { Ok(number) }
    }

    pub(crate) fn constant<N: Number>(&mut self, only: N) -> Result<()> {
        let number: N = self.number()?;
        if number.into() == only.into() { Ok(()) } else { self.broken("bad constant") }
    }

    pub(crate) fn known<E: Closed>(&mut self) -> Result<E> {
        let number = self.number()?;
        E::known(number).map_or_else(|| self.unknown(), Ok)
    }

    /// Ends the reading of an enumeration or union whose number is unknown.
    pub(crate) fn unknown<T>(&self) -> Result<T> {
        self.broken("bad enum")
    }

    pub(crate) fn flag(&mut self) -> Result<bool> {
        match self.u8()? {
            0 => Ok(false),
            1 => Ok(true),
            _ => self.broken("bad flag"),
        }
    }

    /// Returns the bytes behind their length, or all that remain. The length is compared with what is there first
    /// (D-1).
    fn span(&mut self, rest: bool) -> Result<&'a [u8]> {
        let at = self.next;
        let size = if rest { self.left() } else { self.u32()? as usize };
        if size > self.left() {
            return self.broken("truncated");
        }
        let bytes = self.take(size);
        self.at = at;
        bytes
    }

    pub(crate) fn blob(&mut self, max: u64, rest: bool) -> Result<Vec<u8>> {
        let bytes = self.span(rest)?;
        if bytes.len() as u64 > max {
            self.too_large("too large", self.at);
        }
        Ok(bytes.to_vec())
    }

    pub(crate) fn text(&mut self, max: u64, rest: bool) -> Result<String> {
        let bytes = self.span(rest)?;
        if bytes.len() as u64 > max {
            self.too_large("too large", self.at);
        }
        std::str::from_utf8(bytes)
            .map(str::to_owned)
            .map_err(|error| CodecError { problem: "bad utf8", offset: self.next - bytes.len() + error.valid_up_to() })
    }

    /// Reads a route or selector. Invalid UTF-8 in it is a mistake of size (D-3).
    pub(crate) fn route(&mut self, max: u64) -> Result<String> {
        let bytes = self.span(false)?;
        match std::str::from_utf8(bytes) {
            Ok(text) if bytes.len() as u64 <= max => Ok(text.to_owned()),
            _ => {
                self.too_large("bad route", self.at);
                Ok(String::new())
            }
        }
    }

    /// Reads the fields of a part of so many bytes. The size was the last field.
    fn fields<T: Record>(&mut self, size: usize, max: u64, open: bool) -> Result<T> {
        let outer = self.end;
        if size > self.left() {
            return self.broken("truncated");
        }
        if size as u64 > max {
            self.too_large("too large", self.at);
        }
        self.end = self.next + size;
        let value = T::read(self)?;
        if self.more() && !open {
            self.at = self.next;
            return self.broken("trailing");
        }
        self.next = self.end;
        self.end = outer;
        Ok(value)
    }

    /// Reads a part behind its length, which has so many bits.
    pub(crate) fn part<T: Record>(&mut self, bits: u32, max: u64, open: bool) -> Result<T> {
        let size = self.size(bits)?;
        self.fields(size, max, open)
    }

    fn size(&mut self, bits: u32) -> Result<usize> {
        Ok(if bits == 16 { self.u16()?.into() } else { self.u32()? as usize })
    }

    /// Reads a list whose elements take at least so many bytes. A count is compared with what is there first (D-2).
    pub(crate) fn list<T>(
        &mut self,
        ends: Ends,
        smallest: usize,
        max: u64,
        max_bytes: u64,
        read: impl Fn(&mut Self) -> Result<T>,
    ) -> Result<Vec<T>> {
        let first = self.next;
        let count = if let Ends::Count(bits) = ends { self.size(bits)? } else { 0 };
        if count > self.left() / smallest {
            return self.broken("bad count");
        }
        let start = self.next;
        let mut items = Vec::new();
        while match ends {
            Ends::Count(_) => items.len() < count,
            Ends::Flags => self.flag()?,
            Ends::Value => self.more(),
        } {
            items.push(read(self)?);
        }
        if items.len() as u64 > max || (self.next - start) as u64 > max_bytes {
            self.too_large("too large", first);
        }
        Ok(items)
    }

    /// Reads a carrier and merges it into the items of its list. Its indexes must rise, and name items.
    pub(crate) fn carrier<L: Later>(
        &mut self,
        items: &mut [L::Item],
        read: impl FnOnce(&mut Self) -> Result<Vec<L>>,
    ) -> Result<()> {
        let (first, mut previous) = (self.next, None);
        for element in read(self)? {
            let index = element.index();
            let item = items.get_mut(index as usize).filter(|_| previous < Some(index));
            if !item.is_some_and(|item| element.merge(item)) {
                self.too_large("out of range", first);
            }
            previous = Some(index);
        }
        Ok(())
    }
}

/// Writes the fields of a value. The first mistake is kept.
#[derive(Default)]
pub struct Writer {
    bytes: Vec<u8>,
    mistake: Option<EncodeError>,
    field: &'static str,
    limit: &'static str,
    bytes_limit: &'static str,
}

impl Writer {
    fn check(&mut self, good: bool, problem: &'static str) {
        if !good && self.mistake.is_none() {
            let mistake = CodecError { problem, offset: self.bytes.len() };
            self.mistake = Some(EncodeError { mistake, text: mistake.to_string() });
        }
    }

    /// Sets how errors name the field that is written next, and its limit.
    pub(crate) fn field(&mut self, name: &'static str, limit: &'static str) -> &mut Self {
        self.list_field(name, limit, "")
    }

    /// The same for a list that also has a limit of its size in bytes.
    pub(crate) fn list_field(&mut self, name: &'static str, limit: &'static str, bytes: &'static str) -> &mut Self {
        (self.field, self.limit, self.bytes_limit) = (name, limit, bytes);
        self
    }

    /// Notes that the current field is beyond its limit.
    #[cold]
    fn exceeds(&mut self, problem: &'static str, how: std::fmt::Arguments<'_>) {
        let text = match self.limit {
            "" => format!("{}: {how}", self.field),
            limit => format!("{}: {how} ({limit})", self.field),
        };
        self.mistake.get_or_insert(EncodeError { mistake: CodecError { problem, offset: self.bytes.len() }, text });
    }

    /// Checks the size of the current field.
    fn fits(&mut self, size: usize, max: u64, unit: &str) {
        if size as u64 > max {
            self.exceeds("too large", format_args!("{size} {unit}, but at most {max} {unit} fit"));
        }
    }

    pub(crate) fn array(&mut self, bytes: &[u8]) {
        self.bytes.extend(bytes);
    }

    pub(crate) fn ranged(&mut self, value: impl Number, min: i128, max: i128) {
        if !(min..=max).contains(&value.into()) {
            self.exceeds("out of range", format_args!("must be from {min} to {max}"));
        }
        value.put(self);
    }

    #[allow(dead_code, reason = "the specification decides which types fields have")]
    pub(crate) fn f64(&mut self, value: f64, min: f64, max: f64) {
        if !value.is_finite() {
            self.exceeds("out of range", format_args!("must be a finite number"));
        } else if value < min {
            self.exceeds("out of range", format_args!("must be at least {min}"));
        } else if value > max {
            self.exceeds("out of range", format_args!("must be at most {max}"));
        }
        self.array(&value.to_be_bytes());
    }

    pub(crate) fn non_zero(&mut self, value: impl Number) {
        self.check(value.into() != 0, "zero");
        value.put(self);
    }

    #[allow(dead_code, reason = "the specification decides which checks fields have")]
    pub(crate) fn ranged_non_zero(&mut self, value: impl Number, min: i128, max: i128) {
        self.check(value.into() != 0, "zero");
        self.ranged(value, min, max);
    }

    pub(crate) fn known(&mut self, value: impl Closed) {
        value.number().put(self);
    }

    pub(crate) fn flag(&mut self, value: bool) {
        self.u8(value.into());
    }

    /// Returns an optional value when it is to be written, which must be there when an earlier field announces it.
    #[allow(clippy::ref_option, reason = "printed code hands it its fields")]
    pub(crate) fn announced<'v, T>(&mut self, wanted: bool, value: &'v Option<T>) -> Option<&'v T> {
        self.check(wanted == value.is_some(), if wanted { "missing" } else { "not announced" });
        value.as_ref()
    }

    pub(crate) fn blob(&mut self, bytes: &[u8], max: u64, rest: bool) {
        self.fits(bytes.len(), max, "bytes");
        if !rest {
            self.size(32, bytes.len());
        }
        self.array(bytes);
    }

    pub(crate) fn text(&mut self, text: &str, max: u64, rest: bool) {
        self.blob(text.as_bytes(), max, rest);
    }

    fn size(&mut self, bits: u32, size: usize) {
        self.check(size as u64 >> bits == 0, "too large");
        let bytes = (size as u64).to_be_bytes();
        self.array(&bytes[8 - bits as usize / 8..]);
    }

    /// Writes a part behind its length, which has so many bits.
    pub(crate) fn part(&mut self, bits: u32, max: u64, value: &impl Record) {
        let mut inner = Self::default();
        value.write(&mut inner);
        self.mistake = self.mistake.take().or(inner.mistake);
        self.fits(inner.bytes.len(), max, "bytes");
        self.size(bits, inner.bytes.len());
        self.array(&inner.bytes);
    }

    pub(crate) fn list<T>(&mut self, ends: Ends, items: &[T], max: u64, max_bytes: u64, write: impl Fn(&mut Self, &T)) {
        let (name, bytes_limit) = (self.field, self.bytes_limit); // the items replace them
        self.fits(items.len(), max, "items");
        if let Ends::Count(bits) = ends {
            self.size(bits, items.len());
        }
        let start = self.bytes.len();
        for item in items {
            if matches!(ends, Ends::Flags) {
                self.flag(true);
            }
            write(self, item);
        }
        if matches!(ends, Ends::Flags) {
            self.flag(false);
        }
        let size = self.bytes.len() - start;
        self.field(name, bytes_limit).fits(size, max_bytes, "bytes");
    }
}

/// Returns as many whole characters of a text as fit into so many bytes.
pub(crate) fn cut_text(text: &str, max: u64) -> &str {
    let mut end = text.len().min(usize::try_from(max).unwrap_or(usize::MAX));
    while !text.is_char_boundary(end) {
        end -= 1;
    }
    &text[..end]
}

/// An error response of the broker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// The error's number, or None if the response has none.
    pub code: Option<u32>,
    /// A human-readable message.
    pub message: String,
}

/// Reads a refusal: the first form that fits, which is a first byte and whether a code follows. None when none does or
/// the message is no text. The message is cut to so many bytes.
pub(crate) fn read_refusal(value: &[u8], forms: &[(u8, bool)], max: u64) -> Option<Refusal> {
    let number = |at: usize| Some(u32::from_be_bytes(value.get(at..at + 4)?.try_into().ok()?));
    let (start, coded) = forms.iter().find_map(|&(status, coded)| {
        let start = if coded { 9 } else { 5 };
        let fits = value.first() == Some(&status) && number(start - 4)? as usize == value.len().checked_sub(start)?;
        fits.then_some((start, coded))
    })?;
    let message = std::str::from_utf8(&value[start..]).ok()?;
    Some(Refusal { code: if coded { number(1) } else { None }, message: cut_text(message, max).to_owned() })
}

/// First byte of a type that takes three bytes.
const ESCAPE: u16 = 0xff;

/// Adds a record to a transport message.
///
/// # Panics
///
/// When the value is longer than any codec writes.
pub fn push_record(message: &mut Vec<u8>, kind: u16, value: &[u8]) {
    let [high, low] = kind.to_be_bytes();
    match kind {
        0..ESCAPE => message.push(low),
        _ => message.extend([0xff, high, low]),
    }
    let length = u16::try_from(value.len()).expect("a value has passed its codec");
    message.extend(length.to_be_bytes());
    message.extend(value);
}

/// Splits a transport message into the types and values of its 1 to `max` records. It checks all of them before it
/// returns any.
///
/// # Errors
///
/// A record that is cut off or has a bad type, or too many of them.
pub fn split_records(message: &[u8], max: u64) -> Result<Vec<(u16, &[u8])>> {
    let mut records = Vec::new();
    let mut at = 0;
    while at < message.len() || records.is_empty() {
        let cut = CodecError { problem: "bad frame", offset: at };
        let u16_at = |at: usize| Some(u16::from_be_bytes(message.get(at..at + 2)?.try_into().ok()?));
        let wide = message.get(at) == Some(&0xff);
        let kind = if wide { u16_at(at + 1) } else { message.get(at).map(|&byte| byte.into()) };
        if wide && kind.is_some_and(|kind| kind < ESCAPE) {
            return Err(CodecError { problem: "bad record", offset: at });
        }
        let start = at + if wide { 5 } else { 3 };
        let end = start + usize::from(u16_at(start - 2).ok_or(cut)?);
        if records.len() as u64 == max {
            return Err(cut);
        }
        records.push((kind.ok_or(cut)?, message.get(start..end).ok_or(cut)?));
        at = end;
    }
    Ok(records)
}
