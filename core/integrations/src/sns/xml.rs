//! Reads XML responses from AWS, in which only a few elements matter.

use alloc::string::String;

use roxmltree::Document;

/// Returns the text of the first element with this name, in any namespace; `None` if the element
/// has no text or the document is malformed.
pub(super) fn element(xml: &str, name: &str) -> Option<String> {
    let document = Document::parse(xml.trim_start()).ok()?;
    document.descendants().find(|node| node.has_tag_name(name))?.text().map(String::from)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn elements_are_found() {
        let xml = "<?xml version=\"1.0\"?><E xmlns=\"x\"><CodeX>no</CodeX><Code>a &lt;b&gt; \
                   &#233;&#xe9; &amp;lt;</Code><M/></E>";
        assert_eq!(element(xml, "Code").as_deref(), Some("a <b> éé &lt;"));
        assert_eq!(element(xml, "M"), None);
        assert_eq!(element(&alloc::format!("\n{xml}"), "CodeX").as_deref(), Some("no"));
        assert_eq!(element("<Code>", "Code"), None);
        assert_eq!(element("{}", "Code"), None);
    }

    proptest! {
        #[test]
        fn nothing_panics(text in "[<>&;#xaé/ ]{0,40}") {
            let _ = element(&text, "a");
        }
    }
}
