//! The summary chart: one bar per row and server, which shows the ratio to Alertmanager.

use std::fmt::Write as _;

use super::{Figures, Implementation, Row, page::short, summary::headlines};

const WIDTH: f64 = 860.0;
const LEFT: f64 = 330.0;
const LINE: f64 = 34.0;
const TOP: f64 = 64.0;
/// The scale, in powers of ten of the ratio.
const SCALE: [f64; 2] = [-1.0, 2.0];

/// Draws the headline rows as ratios to Alertmanager, on a logarithmic scale.
pub fn draw(figures: &Figures) -> String {
    let mut rows = headlines(figures);
    rows.retain(|(_, row)| row.ratios(Implementation::Campana).is_some());
    let height = TOP + LINE * rows.len() as f64 + 30.0;
    let mut text = format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {WIDTH} {height}\" \
         font-family=\"system-ui,sans-serif\" font-size=\"12\" role=\"img\">\n\
         <title>Ratio of Alertmanager to campana</title>\n\
         <rect width=\"100%\" height=\"100%\" fill=\"#fff\"/>\n\
         <text x=\"16\" y=\"26\" font-size=\"16\" font-weight=\"600\" fill=\"#1a1d21\">Ratio of \
         Alertmanager to campana: above 1×, campana needs less</text>\n\
         <g fill=\"#5b6470\"><rect x=\"16\" y=\"38\" width=\"10\" height=\"10\" fill=\"#0b7285\"/>\
         <text x=\"32\" y=\"47\">campana</text>\
         <rect x=\"106\" y=\"38\" width=\"10\" height=\"10\" fill=\"#74b816\"/>\
         <text x=\"122\" y=\"47\">campana-std</text></g>\n"
    );
    draw_scale(&mut text, height);
    for (place, (label, row)) in rows.iter().enumerate() {
        draw_row(&mut text, label, row, TOP + LINE * place as f64);
    }
    text + "</svg>\n"
}

fn x(ratio: f64) -> f64 {
    let span = WIDTH - LEFT - 60.0;
    let [first, last] = SCALE;
    LEFT + ((ratio.log10() - first) / (last - first)).clamp(0.0, 1.0) * span
}

fn draw_scale(text: &mut String, height: f64) {
    for ratio in [0.1, 1.0, 10.0, 100.0] {
        let at = x(ratio);
        let end = height - 22.0;
        writeln!(
            text,
            "<path d=\"M{at:.1} {TOP}V{end:.1}\" stroke=\"#dee2e6\"/>\
             <text x=\"{at:.1}\" y=\"{:.1}\" fill=\"#5b6470\" text-anchor=\"middle\">{ratio}×\
             </text>",
            height - 8.0
        )
        .expect("writing to a string cannot fail");
    }
}

fn draw_row(text: &mut String, label: &str, row: &Row, top: f64) {
    let mut put = |part: String| text.push_str(&part);
    put(format!(
        "<text x=\"{:.1}\" y=\"{:.1}\" text-anchor=\"end\" fill=\"#1a1d21\">{}</text>\n",
        LEFT - 8.0,
        top + 16.0,
        escape(label)
    ));
    for (which, color, offset) in
        [(Implementation::Campana, "#0b7285", 2.0), (Implementation::CampanaStd, "#74b816", 15.0)]
    {
        let Some([ratio, ..]) = row.ratios(which) else { continue };
        let (start, end) = (x(ratio.min(1.0)), x(ratio.max(1.0)));
        put(format!(
            "<rect x=\"{start:.1}\" y=\"{:.1}\" width=\"{:.1}\" height=\"11\" fill=\"{color}\"/>\
             <text x=\"{:.1}\" y=\"{:.1}\" font-size=\"10\" fill=\"#495057\">{}×</text>\n",
            top + offset,
            (end - start).max(1.0),
            end + 4.0,
            top + offset + 9.5,
            short(ratio)
        ));
    }
}

fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}
