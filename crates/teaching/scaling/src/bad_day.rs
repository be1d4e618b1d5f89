//! The bad days that follow a win. On each one, a single thing goes wrong at the usual peak.
//!
//! Their IDs appear in saved reports, so they must never change.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use crate::format::{number, plural};
use crate::scenario::{DURATION, SECOND};

/// When things go wrong.
pub(crate) const START: u64 = 5 * SECOND;
/// The traffic on [`BadDay::Peak`], as a percentage of the forecast.
pub(crate) const PEAK_PERCENT: u64 = 130;
/// The extra writes per second on [`BadDay::HotShard`].
pub(crate) const HOT_WRITES: u64 = 4_400;
/// The extra reads on [`BadDay::Flood`], as a multiple of everyone else's pages.
pub(crate) const FLOOD_FACTOR: u64 = 2;
/// How long a site may take to become healthy again.
pub(crate) const RECOVERY: u64 = 3 * SECOND;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum BadDay {
    Peak,
    ColdCache,
    RetryStorm,
    HotShard,
    Flood,
    LostZone,
}

impl BadDay {
    pub(crate) const ALL: [Self; 6] = [
        Self::Peak,
        Self::ColdCache,
        Self::RetryStorm,
        Self::HotShard,
        Self::Flood,
        Self::LostZone,
    ];

    pub(crate) const fn title(self) -> &'static str {
        match self {
            Self::Peak => "The forecast was wrong",
            Self::ColdCache => "A cold cache",
            Self::RetryStorm => "A network hiccup",
            Self::HotShard => "One huge account",
            Self::Flood => "A runaway script",
            Self::LostZone => "A zone goes dark",
        }
    }

    pub(crate) fn brief(self) -> String {
        let seconds = plural((self.cause().end - START) / SECOND, "second");
        match self {
            Self::Peak => format!(
                "You're in the news. For {seconds}, traffic is {}% above the forecast.",
                PEAK_PERCENT - 100
            ),
            Self::ColdCache => {
                "An upgrade restarts every Redis server at the peak, and they come back empty."
                    .into()
            }
            Self::RetryStorm => format!(
                "For {seconds}, the network loses every response. Your servers keep working, and your users keep trying."
            ),
            Self::HotShard => format!(
                "A broadcaster covers the World Cup final on your site. For {seconds}, its account gets {} extra writes per second.",
                number(HOT_WRITES)
            ),
            Self::Flood => format!(
                "One customer's script gets stuck in a loop. For {seconds}, it makes {FLOOD_FACTOR} requests for each one that everyone else makes."
            ),
            Self::LostZone => {
                "One of your three data centers loses power for good. It takes about a third of your servers with it, and your primary databases."
                    .into()
            }
        }
    }

    /// The label of its cause on the chart.
    pub(crate) const fn event(self) -> &'static str {
        match self {
            Self::Peak => "Traffic is above the forecast",
            Self::ColdCache => "Redis restarts",
            Self::RetryStorm => "Responses are lost",
            Self::HotShard => "The final is on",
            Self::Flood => "The script is looping",
            Self::LostZone => "A zone is lost",
        }
    }

    /// When its cause is at work.
    pub(crate) const fn cause(self) -> Range<u64> {
        let seconds = match self {
            Self::ColdCache | Self::LostZone => 0,
            Self::RetryStorm => 4,
            Self::Peak | Self::HotShard | Self::Flood => 8,
        };
        START..START + seconds * SECOND
    }

    /// When the site must keep serving, and how many in 1,000 requests must then be on time.
    pub(crate) const fn service(self) -> Option<(Range<u64>, u64)> {
        match self {
            Self::Peak => Some((self.cause(), 990)),
            Self::HotShard => Some((self.cause(), 999)),
            Self::Flood => Some((self.cause(), 700)),
            Self::ColdCache => Some((START..START + 8 * SECOND, 600)),
            Self::LostZone => Some((START + RECOVERY..DURATION, 900)),
            Self::RetryStorm => None,
        }
    }

    /// When the site must be healthy again. A lost zone doesn't come back.
    pub(crate) const fn aftermath(self) -> Option<Range<u64>> {
        match self {
            Self::LostZone => None,
            Self::ColdCache => Some(START + 10 * SECOND..DURATION),
            _ => Some(self.cause().end + RECOVERY..DURATION),
        }
    }
}
