//! Reads a cookie's date as a browser does, with the algorithm in RFC 6265, section 5.1.1.
//!
//! The algorithm has no fixed format. It takes the first time, day, month and year that it finds
//! among the words of the text, and ignores everything else, including the time zone.

use std::ops::RangeInclusive;

use time::{Date, Month, Time};

const MONTHS: [&str; 12] =
    ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"];
const YEAR_MIN: u16 = 1601;

/// The date in seconds since 1970, unless it is incomplete or does not exist.
pub(super) fn parse(text: &str) -> Option<i64> {
    let (mut time, mut day, mut month, mut year) = (None, None, None, None);
    for token in text.split(is_delimiter) {
        if let (None, Some(found)) = (time, clock(token)) {
            time = Some(found);
        } else if let (None, Some((found, _))) = (day, number(token, 1..=2)) {
            day = Some(found);
        } else if let (None, Some(found)) = (month, named_month(token)) {
            month = Some(found);
        } else if let (None, Some((found, _))) = (year, number(token, 2..=4)) {
            year = Some(found);
        }
    }

    let year = match year? {
        year @ 0..=69 => year + 2000,
        year @ 70..=99 => year + 1900,
        year @ YEAR_MIN.. => year,
        _ => return None,
    };
    let date = Date::from_calendar_date(year.into(), month?, day?.try_into().ok()?).ok()?;
    let [hour, minute, second] = time?;
    let time = Time::from_hms(hour, minute, second).ok()?;
    Some(date.with_time(time).assume_utc().unix_timestamp())
}

const fn is_delimiter(letter: char) -> bool {
    letter == '\t' || letter == ' ' || letter.is_ascii_punctuation() && letter != ':'
}

/// The number at the start of a token, if it has this many digits, and the rest of the token.
fn number(token: &str, digits: RangeInclusive<usize>) -> Option<(u16, &str)> {
    let length = token.bytes().take_while(u8::is_ascii_digit).count();
    let (number, rest) = digits.contains(&length).then(|| token.split_at(length))?;
    Some((number.parse().ok()?, rest))
}

fn clock(token: &str) -> Option<[u8; 3]> {
    let (hour, rest) = number(token, 1..=2)?;
    let (minute, rest) = number(rest.strip_prefix(':')?, 1..=2)?;
    let (second, _) = number(rest.strip_prefix(':')?, 1..=2)?;
    Some([hour.try_into().ok()?, minute.try_into().ok()?, second.try_into().ok()?])
}

fn named_month(token: &str) -> Option<Month> {
    let start = token.get(..3)?;
    let (number, _) = (1..).zip(MONTHS).find(|(_, name)| start.eq_ignore_ascii_case(name))?;
    Month::try_from(number).ok()
}

#[cfg(test)]
mod tests {
    use super::parse;

    #[test]
    fn the_parts_may_have_any_order_and_separator() {
        for text in [
            "Fri, 02 Jan 1970 03:04:05 GMT",
            "Fri, 02 Jan 1970 03:04:05 -0000",
            "Fri, 02 Jan 1970 03:04:05 +0900",
            "Friday, 02-Jan-70 03:04:05 UTC",
            "Fri Jan  2 03:04:05 1970",
            "\"2nd JANUARY 1970, 3:4:5am\"",
            "1970/jan/2 03:04:05.678",
        ] {
            assert_eq!(parse(text), Some(97_445), "{text}");
        }
        assert_eq!(parse("1 Jan 69 00:00:00"), parse("1 Jan 2069 00:00:00"));
        assert_eq!(parse("Mon, 01 Jan 0001 00:00:00"), Some(978_307_200));
    }

    #[test]
    fn an_incomplete_or_impossible_date_is_ignored() {
        for text in [
            "",
            "0",
            "02 Jan 1970",
            "02 Jan 1970 03:04",
            "1970-01-02T03:04:05Z",
            "30 Feb 2030 00:00:00",
            "00 Jan 2030 00:00:00",
            "02 Jan 1600 00:00:00",
            "02 Jan 19700 00:00:00",
            "02 Jan 1970 24:00:00",
            "02 Jan 1970 23:59:60",
            "02 Jän 1970 00:00:00",
        ] {
            assert_eq!(parse(text), None, "{text}");
        }
    }
}
