//! Routes and the patterns that select them. Nothing here names a domain.

use std::collections::BTreeSet;

/// What the routes of a domain look like.
#[derive(Debug)]
pub(crate) struct Grammar {
    /// Text before `://`.
    pub scheme: &'static str,
    /// Segments of a route; 0: 1 to `max_segments`.
    pub depth: usize,
    pub max_bytes: u64,
    pub max_segments: u64,
    /// Segments that are refused at the index `reserved_from` and later.
    pub reserved: &'static [&'static str],
    pub reserved_from: usize,
    /// The only selectors that are allowed, all when there is none. L stands for a literal.
    pub shapes: &'static [&'static str],
    /// A route may leave out its scheme.
    pub schemeless: bool,
    /// Bounds of `Pattern::contains` without a fixed depth: segments of both patterns, and states.
    pub containment_segments_max: u64,
    pub containment_states_max: u64,
}

/// Why a text is no route or selector. It begins with the reason word of routes.md section 3.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct RouteError(String);

const SEPARATOR: &str = "://";

/// Reads a route and returns its segments.
pub(crate) fn parse_route<'t>(g: &Grammar, text: &'t str) -> Result<Vec<&'t str>, RouteError> {
    let path = if g.schemeless && !text.contains(SEPARATOR) { text } else { path_of(g, text)? };
    let bytes = path.len() + g.scheme.len() + SEPARATOR.len();
    check(bytes as u64 <= g.max_bytes, || format!("too_long: more than {} bytes", g.max_bytes))?;
    segments_of(g, path, true)
}

/// Checks the text of a selector: a route in which whole segments may be `*` or `**`.
pub(crate) fn parse_selector(g: &'static Grammar, text: &str) -> Result<Pattern, RouteError> {
    let segments = segments_of(g, path_of(g, text)?, false)?;
    let shape: Vec<&str> = segments.iter().map(|&segment| if is_wildcard(segment) { segment } else { "L" }).collect();
    check(g.shapes.is_empty() || g.shapes.contains(&&*shape.join("/")), || {
        "shape: this combination of literals and wildcards is not supported here".into()
    })?;
    Ok(Pattern { grammar: g, text: text.to_owned() })
}

fn check(ok: bool, problem: impl FnOnce() -> String) -> Result<(), RouteError> {
    if ok { Ok(()) } else { Err(RouteError(problem())) }
}

/// Describes a valid route, with an example.
fn form(&Grammar { scheme, depth, .. }: &Grammar) -> String {
    let (parts, shown) = if depth == 0 { ("1 or more".to_owned(), 3) } else { (depth.to_string(), depth) };
    let example: Vec<_> = ["shop", "jobs", "emails", "daily"].into_iter().cycle().take(shown).collect();
    let (start, example) = (format!("{scheme}{SEPARATOR}"), example.join("/"));
    format!("a {scheme} route has {parts} parts after \"{start}\", for example \"{start}{example}\"")
}

/// Returns what follows the scheme.
fn path_of<'t>(g: &Grammar, text: &'t str) -> Result<&'t str, RouteError> {
    check(text.len() as u64 <= g.max_bytes, || format!("too_long: more than {} bytes", g.max_bytes))?;
    let (scheme, path) =
        text.split_once(SEPARATOR).ok_or_else(|| RouteError(format!("missing_scheme: {}", form(g))))?;
    check(scheme == g.scheme, || format!("wrong_scheme: {}", form(g)))?;
    Ok(path)
}

/// The checks of routes.md section 3 behind those of the scheme, in their order.
fn segments_of<'t>(g: &Grammar, path: &'t str, concrete: bool) -> Result<Vec<&'t str>, RouteError> {
    check(!path.is_empty(), || format!("empty_path: {}", form(g)))?;
    let segments: Vec<&str> = path.split('/').collect();
    for (i, segment) in segments.iter().enumerate() {
        let at = |reason: &str, more: &str| format!("{reason}: segment {}{more}", i + 1);
        check(!segment.is_empty(), || at("empty_segment", ""))?;
        check(!segment.contains(char::is_control), || at("control_character", ""))?;
        if segment.contains('*') {
            check(!concrete, || at("wildcard_not_allowed", " has *, which a route must not have"))?;
            check(is_wildcard(segment), || {
                at("partial_wildcard", " has *, which must be a whole segment, alone or doubled")
            })?;
        }
    }
    check(segments.len() as u64 <= g.max_segments, || format!("too_many_segments: more than {}", g.max_segments))?;
    let adjacent = segments.windows(2).any(|pair| pair == ["**", "**"]);
    check(!adjacent, || "adjacent ** segments are not allowed".into())?;
    let fixed = segments.iter().filter(|&&segment| segment != "**").count();
    check(g.depth == 0 || fixed == g.depth || (fixed < g.depth && fixed < segments.len()), || {
        format!("depth: {}", form(g))
    })?;
    let reserved = segments.iter().skip(g.reserved_from).find(|segment| g.reserved.contains(segment));
    check(reserved.is_none(), || format!("reserved_segment: {}", reserved.unwrap_or(&"")))?;
    Ok(segments)
}

fn is_wildcard(segment: &str) -> bool {
    segment == "*" || segment == "**"
}

/// A selector that was read.
#[derive(Clone, Debug)]
pub(crate) struct Pattern {
    pub grammar: &'static Grammar,
    pub text: String,
}

impl Pattern {
    fn segments(&self) -> Vec<&str> {
        self.text[self.grammar.scheme.len() + SEPARATOR.len()..].split('/').collect()
    }

    /// How many segments are in front of the first wildcard.
    pub fn prefix(&self) -> usize {
        self.segments().into_iter().take_while(|segment| !is_wildcard(segment)).count()
    }

    /// Whether no segment is a wildcard.
    pub fn exact(&self) -> bool {
        !self.text.contains('*')
    }

    /// Whether a route of the same grammar is one of those that are selected.
    pub fn matches(&self, route: &[&str]) -> bool {
        matches(&self.segments(), route)
    }

    /// Whether every route that another pattern of the same grammar can match is matched.
    pub fn contains(&self, other: &Self) -> bool {
        let (ours, theirs) = (self.segments(), other.segments());
        let depth = self.grammar.depth;
        if depth > 0 {
            // A segment `*` of a mask is a text that only wildcards match.
            let fixed = theirs.iter().filter(|&&segment| segment != "**").count();
            return masks(&theirs, depth - fixed).iter().all(|mask| matches(&ours, mask));
        }
        if other.exact() {
            matches(&ours, &theirs)
        } else {
            self.text == other.text || all(self.grammar, &ours, &theirs)
        }
    }
}

/// Goes back only to the last `**`, so that it compares at most all segments of the pattern for each one of the path.
fn matches(pattern: &[&str], path: &[&str]) -> bool {
    let (mut at, mut next) = (0, 0);
    let mut retry = None; // behind the last `**`, and where the path went on there
    while next < path.len() {
        match pattern.get(at) {
            Some(&"**") => {
                at += 1;
                retry = Some((at, next));
            }
            Some(&segment) if segment == "*" || segment == path[next] => {
                at += 1;
                next += 1;
            }
            _ => {
                let Some((behind, from)) = retry else { return false };
                retry = Some((behind, from + 1));
                (at, next) = (behind, from + 1);
            }
        }
    }
    matches!(pattern[at..], [] | ["**"])
}

/// Returns what a pattern can be when each `**` stands for some `*`, so many together (routes.md section 4).
fn masks<'t>(segments: &[&'t str], stars: usize) -> Vec<Vec<&'t str>> {
    let Some(at) = segments.iter().position(|&segment| segment == "**") else {
        return if stars == 0 { vec![segments.to_vec()] } else { Vec::new() };
    };
    let with = |here: usize| {
        let head = [&segments[..at], &vec!["*"; here]].concat();
        masks(&segments[at + 1..], stars - here).into_iter().map(move |tail| [head.clone(), tail].concat())
    };
    (0..=stars).flat_map(with).collect()
}

/// An automaton: its state is the number of steps taken. A segment that fits leads on, and any segment back to a loop.
struct Automaton<'t> {
    steps: Vec<&'t str>,
    loops: BTreeSet<usize>,
}

impl<'t> Automaton<'t> {
    fn new(segments: &[&'t str]) -> Self {
        let mut automaton = Self { steps: Vec::new(), loops: BTreeSet::new() };
        for &segment in segments {
            if segment == "**" {
                automaton.loops.insert(automaton.steps.len());
            } else {
                automaton.steps.push(segment);
            }
        }
        automaton
    }

    fn next(&self, state: usize, segment: &str) -> impl Iterator<Item = usize> + use<> {
        let fits = self.steps.get(state).is_some_and(|&step| step == "*" || step == segment);
        let stays = self.loops.contains(&state);
        stays.then_some(state).into_iter().chain(fits.then_some(state + 1))
    }
}

/// Walks through everything that a pattern without fixed depth can match. The answer is no beyond the bounds.
fn all(g: &Grammar, ours: &[&str], theirs: &[&str]) -> bool {
    if (ours.len() + theirs.len()) as u64 > g.containment_segments_max {
        return false;
    }
    let (whole, part) = (Automaton::new(ours), Automaton::new(theirs));
    let mut segments: BTreeSet<&str> = whole.steps.iter().chain(&part.steps).copied().collect();
    segments.insert("*"); // stands for any other text
    let mut seen = BTreeSet::new();
    let mut pending = vec![(0, BTreeSet::from([0]))];
    while let Some((state, states)) = pending.pop() {
        for segment in &segments {
            let reached: BTreeSet<usize> = states.iter().flat_map(|&one| whole.next(one, segment)).collect();
            for after in part.next(state, segment) {
                if reached.is_empty() || (after == part.steps.len() && !reached.contains(&whole.steps.len())) {
                    return false;
                }
                let place = (after, reached.clone());
                if seen.contains(&place) {
                    continue;
                }
                if seen.len() as u64 >= g.containment_states_max {
                    return false;
                }
                seen.insert(place.clone());
                pending.push(place);
            }
        }
    }
    true
}
