//! `seafoam maps`: the size and the copies of each map that a node has opened.

use super::Query;
use crate::client::{MapInfo, Request};
use crate::outcome::{Outcome, yes_or_no};
use crate::show::{Table, complain};

pub async fn list_maps(query: &Query) -> Outcome {
    let for_people = |maps: &Vec<MapInfo>| {
        for map in maps {
            map.problem.iter().for_each(|problem| complain(&format!("{}: {problem}", map.name)));
        }
        Table::of(&["MAP", "ENTRIES", "BYTES", "LIMIT", "RESETS", "COPIES"], maps.iter().map(row))
            .print_or("this node has opened no map")
    };
    let maps = query.show(Request::get("/maps"), for_people).await?;
    yes_or_no(!maps.is_empty() && maps.iter().all(|map| map.problem.is_none()))
}

fn row(map: &MapInfo) -> [String; 6] {
    let [entries, bytes, limit, resets] =
        [map.entries, map.bytes, map.max_bytes, map.resets].map(|number| number.to_string());
    [map.name.clone(), entries, bytes, limit, resets, map.copies.join(", ")]
}
