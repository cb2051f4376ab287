//! What the code of `fitz contract gen` builds on. Its types keep the members and variants that their version of the
//! contract lacks, and write them again.

mod codec;
mod object;
mod text;
mod union;

pub use codec::Json;
pub use object::{ObjectReader, UnknownMembers};
pub use union::{UnknownVariant, VariantReader};
