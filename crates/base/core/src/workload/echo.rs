//! `echo`: a node replies with the string that it receives.

use serde::{Deserialize, Serialize};

use super::{Draw, Workload};
use crate::Api;

/// Clients send a string and expect the same string back.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Echo;

/// A client request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    /// Send this string back.
    Echo {
        /// The string to echo.
        echo: String,
    },
}

/// The response to a successful request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Response {
    /// The response to `Echo`.
    EchoOk {
        /// The string from the request.
        echo: String,
    },
}

impl Api for Echo {
    type Request = Request;
    type Response = Response;
}

impl Workload for Echo {
    const NAME: &'static str = "echo";

    fn generate(draw: Draw) -> Request {
        Request::Echo { echo: format!("Please echo {}", draw.rng().below(128)) }
    }

    fn last(_: Draw) -> Option<Request> {
        Some(Request::Echo { echo: "Please echo goodbye".into() })
    }

    fn is_query(_: &Request) -> bool {
        true
    }

    fn describe_request(Request::Echo { echo }: &Request) -> String {
        format!("echo {echo:?}")
    }

    fn describe_response(Response::EchoOk { echo }: &Response) -> String {
        format!("{echo:?}")
    }
}
