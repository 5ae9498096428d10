//! Finds free space for labels, so that they cover neither bars nor each other.

use super::{LEFT, RIGHT};
use crate::render::html::svg::{Svg, pill_width};

/// A rectangle, in pixels.
#[derive(Clone, Copy, Debug)]
pub struct Area {
    pub x: f64,
    pub y: f64,
    pub width: f64,
    pub height: f64,
}

impl Area {
    pub fn new(x: f64, y: f64, width: f64, height: f64) -> Area {
        Area { x, y, width, height }
    }

    fn overlap(&self, other: &Area) -> f64 {
        let width = (self.x + self.width).min(other.x + other.width) - self.x.max(other.x);
        let height = (self.y + self.height).min(other.y + other.height) - self.y.max(other.y);
        width.max(0.0) * height.max(0.0)
    }
}

/// A text, with the places where it may go.
pub struct Label {
    pub kind: Kind,
    pub class: String,
    /// Places and wordings, best first.
    pub candidates: Vec<(Area, String)>,
}

/// How a label looks, and what it may cover.
#[derive(Clone, Copy)]
pub enum Kind {
    /// A rounded box, at the place with the least overlap.
    Pill,
    /// Text at a quiet place, or else at the place with the least overlap.
    Required,
    /// Text at a quiet place, or else nowhere.
    Optional,
    /// Centred text at a free place inside a fault's block, or else nowhere.
    InBlock,
}

impl Label {
    /// A [`Kind::Pill`] around one of these points.
    pub fn pill(class: &str, centres: &[(f64, f64)], text: &str) -> Label {
        let width = pill_width(text);
        let candidate = |(x, y): &(f64, f64)| {
            let left = (x - width / 2.0).min(RIGHT - width).max(LEFT);
            (Area::new(left, y - 9.0, width, 18.0), text.to_owned())
        };
        Label {
            kind: Kind::Pill,
            class: class.to_owned(),
            candidates: centres.iter().map(candidate).collect(),
        }
    }
}

/// The occupied parts of a drawing.
#[derive(Debug)]
pub struct LabelSpace {
    bounds: Area,
    occupied: Vec<Area>,
    busy: Vec<Area>,
}

impl LabelSpace {
    pub fn new(bounds: Area) -> LabelSpace {
        LabelSpace {
            bounds,
            occupied: Vec::new(),
            busy: Vec::new(),
        }
    }

    /// Keeps all further labels out of an area.
    pub fn occupy(&mut self, area: Area) {
        self.occupied.push(area);
    }

    /// Keeps operation labels out of an area. Other labels, such as a fault's label inside its block, may
    /// still go there.
    pub fn mark_busy(&mut self, area: Area) {
        self.busy.push(area);
    }

    /// Whether an area is within the drawing and not occupied.
    fn is_free(&self, area: &Area) -> bool {
        self.covered(area) < 1.0
    }

    /// Whether an area is free and has nothing behind it that makes text hard to read.
    fn is_quiet(&self, area: &Area) -> bool {
        self.is_free(area) && self.busy.iter().all(|busy| busy.overlap(area) < 1.0)
    }

    /// How many square pixels of an area are occupied or outside of the drawing.
    fn covered(&self, area: &Area) -> f64 {
        let outside = area.width * area.height - area.overlap(&self.bounds);
        let occupied = self.occupied.iter().map(|occupied| occupied.overlap(area));
        outside + occupied.sum::<f64>()
    }

    /// Draws a label at its best place. Ties go to the first candidate.
    pub fn place(&mut self, svg: &mut Svg, label: &Label) {
        let candidates = || label.candidates.iter();
        let quiet = || candidates().find(|it| self.is_quiet(&it.0));
        let least_covered = || candidates().min_by(|a, b| self.covered(&a.0).total_cmp(&self.covered(&b.0)));
        let best = match label.kind {
            Kind::Pill => least_covered(),
            Kind::Required => quiet().or_else(least_covered),
            Kind::Optional => quiet(),
            Kind::InBlock => candidates().find(|it| self.is_free(&it.0)),
        };
        let Some((area, text)) = best else { return };
        let (centre, baseline) = (area.x + area.width / 2.0, area.y + area.height * 0.75);
        match label.kind {
            Kind::Pill => svg.pill(&label.class, [centre, area.y + area.height / 2.0], text),
            Kind::Required | Kind::Optional => svg.text(&label.class, "start", [area.x, baseline], text),
            Kind::InBlock => svg.text(&label.class, "middle", [centre, baseline], text),
        }
        self.occupy(*area);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_label_avoids_occupied_areas() {
        let mut space = LabelSpace::new(Area::new(0.0, 0.0, 100.0, 100.0));
        let first = Area::new(10.0, 10.0, 20.0, 10.0);
        assert!(space.is_quiet(&first));
        space.mark_busy(first);
        assert!(space.is_free(&first) && !space.is_quiet(&first));
        space.occupy(first);
        assert!(!space.is_free(&first));
        let second = Area::new(40.0, 10.0, 20.0, 10.0);
        let label = Label {
            kind: Kind::Pill,
            class: String::new(),
            candidates: vec![(first, "first".to_owned()), (second, "second".to_owned())],
        };
        space.place(&mut Svg::new(100.0, 100.0), &label);
        assert!(!space.is_free(&second));
    }

    #[test]
    fn nothing_is_free_outside_of_the_drawing() {
        let space = LabelSpace::new(Area::new(0.0, 0.0, 100.0, 100.0));
        assert!(!space.is_free(&Area::new(95.0, 10.0, 20.0, 10.0)));
        assert!(!space.is_free(&Area::new(-5.0, 10.0, 20.0, 10.0)));
    }
}
