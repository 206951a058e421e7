//! Tables with aligned columns that fit the terminal.

use unicode_width::UnicodeWidthStr;

use super::screen::{Screen, Style, complain, print};
use super::text::printable;
use crate::outcome::Outcome;

/// Narrowest width to which a column is cut.
const MIN_WIDTH: usize = 8;
/// Width to which a column is cut before another one is omitted.
const GENEROUS_WIDTH: usize = 24;
const GAP: &str = "  ";

/// One cell: its text and its style.
#[derive(Clone, Debug)]
pub struct Cell(pub String, pub Style);

impl<T: Into<String>> From<T> for Cell {
    fn from(text: T) -> Self {
        Self(text.into(), Style::Plain)
    }
}

/// A table with a heading. Columns without any text are left out.
#[derive(Debug)]
pub struct Table {
    headings: Vec<&'static str>,
    rows: Vec<Vec<Cell>>,
}

impl Table {
    pub fn new(headings: &[&'static str]) -> Self {
        Self { headings: headings.to_vec(), rows: Vec::new() }
    }

    pub fn of<const N: usize>(
        headings: &[&'static str; N],
        rows: impl IntoIterator<Item = [impl Into<Cell>; N]>,
    ) -> Self {
        let mut table = Self::new(headings);
        rows.into_iter().for_each(|cells| table.row(cells.map(Into::into)));
        table
    }

    /// Adds a row, and escapes its texts.
    pub fn row<const N: usize>(&mut self, cells: [Cell; N]) {
        debug_assert_eq!(N, self.headings.len(), "a cell for each heading");
        self.rows.push(cells.map(|Cell(text, style)| Cell(printable(&text), style)).into());
    }

    pub fn print(&self) -> Outcome<()> {
        print(&self.render(Screen::of_stdout()))
    }

    /// Prints the table if it has rows, and otherwise a message to standard error.
    pub fn print_or(&self, message: &str) -> Outcome<()> {
        if !self.rows.is_empty() {
            return self.print();
        }
        complain(message);
        Ok(())
    }

    /// Empties optional columns until the rest fits the screen, and returns their headings. Later
    /// ones in `optional` are kept first.
    pub fn omit_to_fit(&mut self, optional: &[&'static str], screen: Screen) -> Vec<&'static str> {
        let Some(most) = screen.width.filter(|_| !self.rows.is_empty()) else { return Vec::new() };
        let needed =
            |width: Option<usize>| width.map_or(0, |width| width.min(GENEROUS_WIDTH) + GAP.len());
        let columns = self.headings.iter().copied().zip(self.widths(None).into_iter().map(needed));
        let (mut spare, fixed): (Vec<_>, Vec<_>) =
            columns.enumerate().partition(|(_, (heading, _))| optional.contains(heading));
        spare.sort_by_key(|(_, (heading, _))| {
            optional.iter().rev().position(|name| name == heading)
        });
        let taken = fixed.iter().map(|(_, (_, width))| width).sum();
        let mut free_width = (most + GAP.len()).saturating_sub(taken);
        let mut omitted = Vec::new();
        for (column, (heading, width)) in spare {
            if width <= free_width {
                free_width -= width;
                continue;
            }
            omitted.push(heading);
            for cell in self.rows.iter_mut().filter_map(|row| row.get_mut(column)) {
                cell.0.clear();
            }
        }
        omitted
    }

    /// Returns the lines. On a terminal, long cells are cut so that each row takes one line; `…`
    /// marks them.
    pub fn render(&self, screen: Screen) -> String {
        let widths = self.widths(screen.width);
        let headings = self.headings.iter().map(|text| Cell((*text).to_owned(), Style::Heading));
        let headings: Vec<Cell> = headings.collect();
        let mut text = String::new();
        for row in std::iter::once(&headings).chain(&self.rows) {
            let mut line = String::new();
            let mut padding = 0;
            for (Cell(cell, style), width) in row.iter().zip(&widths) {
                let Some(width) = *width else { continue };
                line.extend(std::iter::repeat_n(' ', padding));
                let shown = cut(cell, width);
                padding = width.saturating_sub(shown.width()) + GAP.len();
                line.push_str(&screen.paint(*style, &shown));
            }
            text.push_str(line.trim_end());
            text.push('\n');
        }
        text
    }

    /// Returns the width of each column, `None` for empty ones. If the rows are too long, the widest
    /// columns are cut first, the last one before the others.
    fn widths(&self, most: Option<usize>) -> Vec<Option<usize>> {
        let mut widths: Vec<Option<usize>> = (0..self.headings.len())
            .map(|column| {
                let cells = self.rows.iter().filter_map(|row| row.get(column));
                let longest = cells.map(|cell| cell.0.width()).max().unwrap_or(0);
                (longest > 0 || self.rows.is_empty())
                    .then(|| longest.max(self.headings.get(column).map_or(0, |text| text.len())))
            })
            .collect();
        let Some(most) = most else { return widths };
        let gaps = widths.iter().flatten().count().saturating_sub(1) * GAP.len();
        let mut excess = (widths.iter().flatten().sum::<usize>() + gaps).saturating_sub(most);
        if let Some(last) = widths.iter_mut().flatten().last() {
            let cut = excess.min(last.saturating_sub(MIN_WIDTH));
            *last -= cut;
            excess -= cut;
        }
        while excess > 0 {
            let widest = widths.iter_mut().flatten().max().filter(|width| **width > MIN_WIDTH);
            let Some(widest) = widest else { break };
            *widest -= 1;
            excess -= 1;
        }
        widths
    }
}

/// Cuts a text to a number of columns of the terminal.
pub fn cut(text: &str, width: usize) -> String {
    if text.width() <= width {
        return text.to_owned();
    }
    let starts = text.char_indices().filter_map(|(end, _)| text.get(..end));
    let short = starts.take_while(|start| start.width() < width).last();
    format!("{}…", short.unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    const PLAIN: Screen = Screen::PLAIN;

    fn table() -> Table {
        let mut table = Table::new(&["NAME", "EMPTY", "STATUS", "TAGS"]);
        let tags = "role=api,zone=north-1,version=2.14.7,build=f00dfeed,weight=100";
        table.row(["north".into(), "".into(), Cell("alive".into(), Style::Good), tags.into()]);
        let long = "a-name-that-takes-all-of-the-64-bytes-which-a-node-name-can-have";
        table.row([long.into(), "".into(), "dead".into(), "".into()]);
        table
    }

    #[test]
    fn columns_are_aligned_and_empty_ones_left_out() {
        let mut table = Table::new(&["NAME", "EMPTY", "STATUS"]);
        table.row(["a".into(), "".into(), "alive".into()]);
        table.row(["north".into(), "".into(), "dead".into()]);
        assert_eq!(table.render(PLAIN), "NAME   STATUS\na      alive\nnorth  dead\n");
        assert_eq!(Table::new(&["A", "B"]).render(PLAIN), "A  B\n");
    }

    #[test]
    fn rows_fit_the_terminal() {
        for width in [40, 80, 100] {
            let text = table().render(Screen { width: Some(width), ..PLAIN });
            for line in text.lines() {
                assert!(line.chars().count() <= width, "{width}: {line}");
            }
            assert!(text.contains('…'));
        }
        assert!(!table().render(PLAIN).contains('…'));
    }

    #[test]
    fn wide_characters_take_two_columns() {
        let mut table = Table::new(&["A", "B"]);
        table.row(["東京".into(), "x".into()]);
        assert_eq!(table.render(PLAIN), "A     B\n東京  x\n");
        assert_eq!(cut("東京東京", 6), "東京…");
    }

    #[test]
    fn the_least_important_columns_are_omitted() {
        let omitted = |width| {
            table()
                .omit_to_fit(&["TAGS", "EMPTY", "STATUS"], Screen { width: Some(width), ..PLAIN })
        };
        assert_eq!([58, 57, 31].map(omitted), [&[][..], &["TAGS"], &["STATUS", "TAGS"]]);
    }

    #[test]
    fn colours_do_not_move_columns() {
        let plain = table().render(PLAIN);
        let mut colours = table().render(Screen { has_colour: true, ..PLAIN });
        assert!(colours.contains("\x1b[32malive\x1b[0m"));
        for code in ["\x1b[32m", "\x1b[1m", "\x1b[0m"] {
            colours = colours.replace(code, "");
        }
        assert_eq!(colours, plain);
    }
}
