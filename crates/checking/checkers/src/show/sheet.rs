//! Shapes on a sheet, written as SVG. Every picture without scripts is made of them.
//!
//! RULES       The shapes, their layers and the widths of texts are those of the viewer's sheet.js,
//!             svg.js and text.js. Colours are names of the [palette](super::theme::PALETTE).
//!             Texts are escaped, and nothing in a picture runs or links anywhere.

#![expect(clippy::float_arithmetic, reason = "positions as in the viewer; no run depends on them")]

use std::fmt::Write as _;

use splitbrain_core::End;

use super::place::escaped;
use super::theme::{self, Look};

/// The layers of a sheet, from the back to the front.
#[derive(Clone, Copy, Debug)]
pub enum Layer {
    /// The grid and the walls.
    Back,
    /// Messages.
    Lines,
    /// Nodes, operations and faults.
    Bars,
    /// Heads of arrows, and texts in bars.
    Front,
    /// Labels and numbers.
    Text,
    /// The names of the lanes.
    Gutter,
}

/// The colours and the line of a shape. An empty colour paints nothing.
#[derive(Clone, Copy, Debug)]
pub struct Paint {
    fill: &'static str,
    stroke: &'static str,
    width: f64,
    dash: &'static [u8],
    radius: u8,
}

impl Paint {
    /// An area with an outline.
    pub const fn new(fill: &'static str, stroke: &'static str) -> Self {
        Self { fill, stroke, width: 1.0, dash: &[], radius: 0 }
    }

    /// A line.
    pub const fn line(stroke: &'static str, width: f64) -> Self {
        Self { width, ..Self::new("", stroke) }
    }

    /// The same with dashes.
    #[must_use]
    pub const fn dashed(self, dash: &'static [u8]) -> Self {
        Self { dash, ..self }
    }

    /// The same with round corners.
    #[must_use]
    pub const fn round(self, radius: u8) -> Self {
        Self { radius, ..self }
    }
}

/// The colour and the font of a text.
#[derive(Clone, Copy, Debug)]
pub struct Pen {
    /// The colour.
    pub fill: &'static str,
    /// The size in pixels.
    pub size: u8,
    /// Whether the text is bold.
    pub is_bold: bool,
    /// The part of the text that stands at its position: `start`, `middle` or `end`.
    pub anchor: &'static str,
}

/// The widths of the characters from the space to `~` in a wide font, in hundredths of the size.
const WIDTHS: [u8; 95] = [
    32, 40, 46, 84, 64, 95, 78, 27, 39, 39, 50, 84, 32, 36, 32, 34, 64, 64, 64, 64, 64, 64, 64, 64,
    64, 64, 34, 34, 84, 84, 84, 53, 100, 68, 69, 70, 77, 63, 58, 77, 75, 29, 29, 66, 56, 86, 75,
    79, 60, 79, 69, 63, 61, 73, 68, 99, 69, 61, 69, 39, 34, 39, 84, 50, 50, 61, 63, 55, 63, 62, 35,
    63, 63, 28, 28, 58, 28, 97, 63, 61, 63, 63, 41, 52, 39, 63, 59, 82, 59, 59, 52, 64, 34, 64, 84,
];

impl Pen {
    /// An ordinary text.
    pub const PLAIN: Self = Self { fill: "ink", size: 12, is_bold: false, anchor: "start" };
    /// A bold text.
    pub const BOLD: Self = Self { is_bold: true, ..Self::PLAIN };
    /// A less important text.
    pub const MUTED: Self = Self { fill: "muted", ..Self::PLAIN };

    /// The width of a text. In a narrower font, labels only stand further apart.
    pub fn width(self, text: &str) -> f64 {
        let of = |char| *WIDTHS.get((char as usize).wrapping_sub(32)).unwrap_or(&100);
        let width: f64 = text.chars().map(of).map(f64::from).sum();
        (width * f64::from(self.size) / 100.0 * if self.is_bold { 1.13 } else { 1.0 }).ceil()
    }

    /// As much of the text as fits, with an ellipsis if something is missing; nothing if only a few
    /// letters would remain.
    pub fn fitted(self, text: &str, width: f64) -> String {
        if self.width(text) <= width {
            return text.into();
        }
        let mut used = self.width("…");
        let fits = |char: &char| {
            used += self.width(char.encode_utf8(&mut [0; 4]));
            used <= width
        };
        let part: String = text.chars().take_while(fits).collect();
        if part.chars().count() < 4 { String::new() } else { format!("{}…", part.trim_end()) }
    }
}

/// A picture, or a part of one.
#[derive(Default, Debug)]
pub struct Sheet {
    layers: [String; 6],
    origin: [f64; 2],
}

impl Sheet {
    /// A sheet whose corner is at this position of the picture.
    pub fn at(origin: [f64; 2]) -> Self {
        Self { origin, ..Self::default() }
    }

    /// A box: its left and upper edge, its width and its height.
    pub fn rect(&mut self, layer: Layer, [x, y, width, height]: [f64; 4], paint: Paint) {
        let ([x, y], radius) = (self.place([x, y]), paint.radius);
        let (width, height) = (short(width.max(0.0)), short(height));
        let tag =
            format!(r#"rect x="{x}" y="{y}" width="{width}" height="{height}" rx="{radius}""#);
        self.shape(layer, &tag, paint);
    }

    /// A circle.
    pub fn disc(&mut self, layer: Layer, middle: [f64; 2], radius: u8, paint: Paint) {
        let [x, y] = self.place(middle);
        self.shape(layer, &format!(r#"circle cx="{x}" cy="{y}" r="{radius}""#), paint);
    }

    /// Lines, each with x and y of both ends.
    pub fn lines(&mut self, layer: Layer, lines: &[[f64; 4]], paint: Paint) {
        self.path(layer, lines.as_flattened(), 2, paint);
    }

    /// The head of an arrow, at the end of this line.
    pub fn head(&mut self, [x0, y0, x1, y1]: [f64; 4], tone: &'static str) {
        let length = ((x1 - x0) * (x1 - x0) + (y1 - y0) * (y1 - y0)).sqrt();
        let scale = 8.0 / if length > 0.0 { length } else { 1.0 };
        let (x, y) = ((x1 - x0) * scale, (y1 - y0) * scale);
        let corners =
            [x1, y1, x1 - x - y * 0.42, y1 - y + x * 0.42, x1 - x + y * 0.42, y1 - y - x * 0.42];
        self.path(Layer::Front, &corners, 3, Paint::new(tone, ""));
    }

    /// A text; `y` is the middle of the letters.
    pub fn text(&mut self, layer: Layer, [x, y]: [f64; 2], text: &str, pen: Pen) {
        let Pen { fill, size, anchor, is_bold } = pen;
        let [x, y] = self.place([x, y + (f64::from(size) * 0.36).round()]);
        _ = writeln!(
            self.layers[layer as usize],
            r#"<text x="{x}" y="{y}" font-size="{size}" fill="var(--{fill})" text-anchor="{anchor}"{}>{}</text>"#,
            if is_bold { r#" font-weight="600""# } else { "" },
            escaped(text)
        );
    }

    /// A text on the colour of the page, so that lines end there. The position is its middle.
    pub fn label(&mut self, [x, y]: [f64; 2], text: &str, pen: Pen) {
        let (width, ground) = (pen.width(text) + 4.0, Paint::new("page", "").round(2));
        self.rect(Layer::Text, [x - width / 2.0, y - 8.0, width, 16.0], ground);
        self.text(Layer::Text, [x, y], text, Pen { anchor: "middle", ..pen });
    }

    /// A number, or several. `half` is half the width of the mark: 9 for a circle.
    pub fn number(&mut self, [x, y]: [f64; 2], text: &str, half: f64) {
        let paint = Paint { width: 1.5, ..Paint::new("ink", "page").round(9) };
        if half > 9.0 {
            self.rect(Layer::Text, [x - half, y - 9.0, half * 2.0, 18.0], paint);
        } else {
            self.disc(Layer::Text, [x, y], 9, paint);
        }
        self.text(Layer::Text, [x, y], text, Pen { fill: "page", anchor: "middle", ..Pen::BOLD });
    }

    /// The bar of an operation.
    pub fn operation(&mut self, area: [f64; 4], end: End, is_wrong: bool) {
        let paint = if is_wrong {
            Paint { width: 2.0, ..Paint::new("bad-band", "bad") }
        } else {
            Paint::new("page", "edge")
        };
        let paint = paint.dashed(if end == End::Ok { &[] } else { &[4, 3] });
        self.rect(Layer::Bars, area, paint.round(if area[2] < 24.0 { 0 } else { 3 }));
    }

    /// An entry of a legend: a short line and its name.
    pub fn swatch(&mut self, [x, y]: [f64; 2], name: &str, Look { tone, dash }: Look) {
        self.lines(Layer::Text, &[[x, y, x + 26.0, y]], Paint::line(tone, 2.5).dashed(dash));
        self.text(Layer::Text, [x + 32.0, y], name, Pen::PLAIN);
    }

    /// Gives the last shape of a layer a text, which a browser shows under the pointer.
    pub fn tip(&mut self, layer: Layer, text: &str) {
        let out = &mut self.layers[layer as usize];
        let Some(last) = out.rfind('<') else { return };
        out.insert_str(last, &format!("<g><title>{}</title>", escaped(text)));
        out.insert_str(out.len() - 1, "</g>");
    }

    fn path(&mut self, layer: Layer, points: &[f64], corners: usize, paint: Paint) {
        let mut path = String::new();
        for (at, point) in points.chunks_exact(2).enumerate() {
            let [x, y] = self.place([point[0], point[1]]);
            _ = write!(path, "{}{x} {y}", if at % corners == 0 { 'M' } else { 'L' });
        }
        if !path.is_empty() {
            self.shape(layer, &format!(r#"path d="{path}""#), paint);
        }
    }

    fn shape(&mut self, layer: Layer, tag: &str, Paint { fill, stroke, width, dash, .. }: Paint) {
        let out = &mut self.layers[layer as usize];
        _ = match fill {
            "" => write!(out, r#"<{tag} fill="none""#),
            _ => write!(out, r#"<{tag} fill="var(--{fill})""#),
        };
        if !stroke.is_empty() {
            _ = write!(out, r#" stroke="var(--{stroke})" stroke-width="{width}""#);
        }
        if !dash.is_empty() {
            let dash: Vec<String> = dash.iter().map(u8::to_string).collect();
            _ = write!(out, r#" stroke-dasharray="{}""#, dash.join(" "));
        }
        out.push_str("/>\n");
    }

    fn place(&self, [x, y]: [f64; 2]) -> [f64; 2] {
        [short(x + self.origin[0]), short(y + self.origin[1])]
    }
}

/// Sheets as one SVG for light and dark pages, the first at the back.
pub fn svg(sheets: &[Sheet], [width, height]: [f64; 2], title: &str) -> String {
    let shapes: String = sheets.iter().map(|sheet| sheet.layers.concat()).collect();
    let (width, height) = (width.ceil(), height.ceil());
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" class=\"sb\" viewBox=\"0 0 {width} {height}\" \
         width=\"{width}\" height=\"{height}\" role=\"img\" font-family=\"{}\"><title>{}</title>\n\
         <style>{}</style>\n<rect width=\"{width}\" height=\"{height}\" fill=\"var(--page)\"/>\n\
         {shapes}</svg>\n",
        escaped(theme::SANS),
        escaped(title),
        theme::rules(&theme::PALETTE),
    )
}

/// Rounds to a tenth of a pixel.
fn short(value: f64) -> f64 {
    (value * 10.0 + 0.5).floor() / 10.0
}
