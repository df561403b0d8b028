//! The chart: a pair of bars for each selected row, scaled to the larger value.

use crate::{Results, SCENARIOS, Scenario, page::amount};

const LEFT: usize = 380;
const TOP: usize = 68;
const ROW_HEIGHT: usize = 38;
const BAR_WIDTH_MAX: f64 = 340.0;
const GREY: &str = "#adb5bd";
const TEAL: &str = "#0b7285";

pub(crate) fn render(results: &Results) -> String {
    let mut body =
        bar(LEFT, 40, 13, GREY, "Alertmanager") + &bar(LEFT + 130, 40, 13, TEAL, "campana");
    let mut top = TOP;
    for row in SCENARIOS.iter().flat_map(Scenario::rows).filter(|row| row.is_charted) {
        let Some((theirs, ours)) = results.pair(row) else { continue };
        let (x, y) = (LEFT - 10, top + 18);
        body += &format!("<text x=\"{x}\" y=\"{y}\" text-anchor=\"end\">{}</text>\n", row.name);
        for (value, y, color) in [(theirs, top, GREY), (ours, top + 14, TEAL)] {
            let width = (value / theirs.max(ours) * BAR_WIDTH_MAX).round().max(1.0) as usize;
            body += &bar(LEFT, y, width, color, &amount(row, value));
        }
        top += ROW_HEIGHT;
    }
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"800\" height=\"{top}\" \
         viewBox=\"0 0 800 {top}\" font-family=\"sans-serif\" font-size=\"13\" role=\"img\">\n\
         <title>campana compared with Alertmanager</title>\n\
         <rect width=\"800\" height=\"{top}\" fill=\"#fff\"/>\n\
         <text x=\"400\" y=\"24\" text-anchor=\"middle\" font-size=\"15\" font-weight=\"bold\">\
         Shorter is better; each pair has its own scale</text>\n{body}</svg>\n"
    )
}

fn bar(x: usize, y: usize, width: usize, color: &str, label: &str) -> String {
    format!(
        "<rect x=\"{x}\" y=\"{y}\" width=\"{width}\" height=\"13\" fill=\"{color}\"/>\
         <text x=\"{}\" y=\"{}\" font-size=\"12\">{label}</text>\n",
        x + width + 6,
        y + 11
    )
}
