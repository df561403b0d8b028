//! Renders the operator's pages of the manual. They keep their paths, so that relative links work.

#![allow(clippy::print_stdout, reason = "a build script talks to cargo")]

use std::{collections::BTreeMap, env, fs, io, path::Path};

use pulldown_cmark::{Event, Options, Parser, Tag, TagEnd, html};

/// The root of the repository.
const ROOT: &str = "../..";

/// The pages outside of [`DIRECTORIES`].
const PAGES: [&str; 3] = ["README.md", "CHANGELOG.md", "SECURITY.md"];

/// The directories whose text files are included, without their subdirectories.
const DIRECTORIES: [&str; 4] =
    ["docs", "docs/reference", "docs/timelines", "runtime-smol/packaging/examples"];

/// The only page of a build from a registry, whose package lacks the repository's files.
const ABSENT: &str = "# Manual\n\nThis build has no manual. See `README.md` in the repository.";

/// The texts of the files, by their paths in the repository.
type Sources = BTreeMap<String, String>;

fn main() -> io::Result<()> {
    let sources = match Path::new(ROOT).join("runtime-std/manual").is_dir() {
        true => read_sources()?,
        false => Sources::from([(PAGES[0].into(), ABSENT.into())]),
    };
    let files = sources.iter().map(|(path, text)| match path.strip_suffix(".md") {
        Some(stem) => {
            [format!("{stem}.html"), "text/html; charset=utf-8".into(), page(path, &sources)]
        }
        None => [path.clone(), "text/plain; charset=utf-8".into(), text.clone()],
    });
    let out = env::var_os("OUT_DIR").expect("cargo sets it");
    fs::write(Path::new(&out).join("files.rs"), format!("{:?}", Vec::from_iter(files)))
}

fn read_sources() -> io::Result<Sources> {
    let mut paths = Vec::from(PAGES.map(String::from));
    for directory in DIRECTORIES {
        for entry in fs::read_dir(Path::new(ROOT).join(directory))? {
            paths.push(format!("{directory}/{}", entry?.file_name().display()));
        }
    }
    PAGES.iter().chain(&DIRECTORIES).for_each(|it| println!("cargo:rerun-if-changed={ROOT}/{it}"));
    paths.retain(|path| path.ends_with(".md") || path.ends_with(".yml"));
    let read = |path: String| Ok((path.clone(), fs::read_to_string(Path::new(ROOT).join(path))?));
    paths.into_iter().map(read).collect()
}

/// Renders a page without its images. A link to a file that is not included becomes text.
fn page(path: &str, sources: &Sources) -> String {
    let mut input = Parser::new_ext(&sources[path], Options::ENABLE_TABLES);
    let (mut events, mut is_linked) = (Vec::new(), false);
    let mut anchors = BTreeMap::<String, usize>::new();
    while let Some(mut event) = input.next() {
        match &mut event {
            Event::Start(Tag::Image { .. }) => {
                input.find(|it| *it == Event::End(TagEnd::Image));
                continue;
            }
            Event::Start(Tag::Link { dest_url, .. }) => {
                let url = link(path, dest_url, sources);
                is_linked = url.is_some();
                let Some(url) = url else { continue };
                *dest_url = url.into();
            }
            Event::End(TagEnd::Link) if !is_linked => continue,
            Event::End(TagEnd::Heading(_)) => name_heading(&mut events, &mut anchors),
            _ => {}
        }
        events.push(event);
    }
    let mut body = String::new();
    html::push_html(&mut body, events.into_iter());
    let title = sources[path].lines().find_map(|it| it.strip_prefix("# ")).unwrap_or(path);
    let root = "../".repeat(path.matches('/').count());
    let frame = include_str!("page.html").replace("{root}", &root).replace("{title}", title);
    frame.replace("{body}", &body)
}

/// Gives the heading with which `events` end the anchor that it has in the repository.
fn name_heading(events: &mut [Event<'_>], seen: &mut BTreeMap<String, usize>) {
    let mut text = String::new();
    for event in events.iter_mut().rev() {
        match event {
            Event::Text(it) | Event::Code(it) => text.insert_str(0, it),
            Event::Start(Tag::Heading { id, .. }) => {
                text.retain(|it| it.is_alphanumeric() || " -_".contains(it));
                let name = text.to_lowercase().replace(' ', "-");
                let count = *seen.entry(name.clone()).and_modify(|it| *it += 1).or_default();
                *id = Some(if count == 0 { name } else { format!("{name}-{count}") }.into());
                return;
            }
            _ => {}
        }
    }
}

/// Returns the URL for a link on the page at `path`, unless its target is not included.
fn link(path: &str, url: &str, sources: &Sources) -> Option<String> {
    let (file, anchor) = url.split_at(url.find('#').unwrap_or(url.len()));
    if file.is_empty() || file.contains(':') {
        return Some(url.into());
    }
    let mut target = Vec::from_iter(path.split('/'));
    target.pop();
    for step in file.split('/') {
        if step == ".." {
            target.pop()?;
        } else {
            target.push(step);
        }
    }
    let file = file.strip_suffix(".md").map_or_else(|| file.into(), |it| format!("{it}.html"));
    sources.contains_key(&target.join("/")).then(|| file + anchor)
}
