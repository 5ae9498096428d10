//! Finds free space for labels, so that they cover neither bars nor each other.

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
    pub fn is_free(&self, area: &Area) -> bool {
        self.covered(area) < 1.0
    }

    /// Whether an area is free and has nothing behind it that makes text hard to read.
    pub fn is_quiet(&self, area: &Area) -> bool {
        self.is_free(area) && self.busy.iter().all(|busy| busy.overlap(area) < 1.0)
    }

    /// How many square pixels of an area are occupied or outside of the drawing.
    pub fn covered(&self, area: &Area) -> f64 {
        let outside = area.width * area.height - area.overlap(&self.bounds);
        let occupied = self.occupied.iter().map(|occupied| occupied.overlap(area));
        outside + occupied.sum::<f64>()
    }

    /// The candidate with the least overlap. Ties go to the first candidate.
    pub fn least_covered(&self, candidates: impl IntoIterator<Item = Area>) -> Option<Area> {
        let by_cover = candidates.into_iter().map(|area| (self.covered(&area), area));
        by_cover.min_by(|a, b| a.0.total_cmp(&b.0)).map(|(_, area)| area)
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
        let best = space.least_covered([first, second]);
        assert_eq!(best.map(|area| area.x), Some(40.0));
    }

    #[test]
    fn nothing_is_free_outside_of_the_drawing() {
        let space = LabelSpace::new(Area::new(0.0, 0.0, 100.0, 100.0));
        assert!(!space.is_free(&Area::new(95.0, 10.0, 20.0, 10.0)));
        assert!(!space.is_free(&Area::new(-5.0, 10.0, 20.0, 10.0)));
    }
}
