//! Parses AMQP method frames and content headers, keeping only the fields that reports need.

use bytes::Buf;

use crate::protocol::decoder::{CallClass, Response, take, text_of};

const CONNECTION: u16 = 10;
const CHANNEL: u16 = 20;
const ACCESS: u16 = 30;
const EXCHANGE: u16 = 40;
const QUEUE: u16 = 50;
const BASIC: u16 = 60;
const CONFIRM: u16 = 85;
const TX: u16 = 90;

pub(super) enum Method {
    StartOk {
        password: Option<String>,
    },
    Close(Response),
    CloseOk,
    /// A request that does not affect how later frames are decoded.
    Command {
        verb: &'static str,
        name: String,
        class: CallClass,
        no_wait: bool,
    },
    /// A response without interesting fields.
    Ok,
    /// A message from the server that needs no response.
    Notice(String),
    ConfirmSelect {
        no_wait: bool,
    },
    TxSelect,
    TxCommit,
    TxRollback,
    Consume {
        source: Source,
        consumer: String,
        no_wait: bool,
    },
    ConsumeOk {
        consumer: String,
    },
    Cancel {
        consumer: String,
        no_wait: bool,
    },
    Get(Source),
    GetEmpty,
    /// An acknowledgement or rejection: of deliveries by the client, or of publishes by the server.
    Settle {
        tag: u64,
        multiple: bool,
        verb: &'static str,
    },
    Content(Envelope),
    Ignored,
}

/// Where a consumer gets its messages.
#[derive(Clone, Default)]
pub(super) struct Source {
    pub(super) queue: String,
    pub(super) auto_ack: bool,
}

/// A method that is followed by a message.
pub(super) enum Envelope {
    Publish {
        route: String,
    },
    Return {
        reason: String,
        route: String,
    },
    /// Without a consumer, this is the response to `basic.get`.
    Deliver {
        consumer: Option<String>,
        tag: u64,
        is_redelivered: bool,
    },
}

#[derive(Default)]
pub(super) struct Header {
    pub(super) size: u64,
    pub(super) is_persistent: bool,
    pub(super) message_id: Option<String>,
}

struct Fields<'a>(&'a [u8]);

impl Method {
    pub(super) fn parse(mut payload: &[u8]) -> Option<Self> {
        use CallClass::{Control, Write};
        let id = (payload.try_get_u16().ok()?, payload.try_get_u16().ok()?);
        let mut fields = Fields(payload);
        Some(match id {
            (BASIC, method) => Self::basic(method, fields)?,
            (CONNECTION, 11) => Self::StartOk { password: fields.password() },
            (CONNECTION, 50) | (CHANNEL, 40) => Self::Close(fields.error(id.0)?),
            (CONNECTION, 51) | (CHANNEL, 41) => Self::CloseOk,
            (CONNECTION, 60) => {
                Self::Notice(format!("publishing is blocked: {}", fields.string()?))
            }
            (CONNECTION, 61) => Self::Notice("publishing is unblocked".into()),
            (CHANNEL, 10) => Self::housekeeping("open channel"),
            (EXCHANGE, 10) => fields.command("DECLARE EXCHANGE", Control, 1, 16)?,
            (EXCHANGE, 20) => fields.command("DELETE EXCHANGE", Write, 0, 2)?,
            (EXCHANGE, 30) | (QUEUE, 20) => fields.command("BIND", Control, 2, 1)?,
            (EXCHANGE, 40) => fields.command("UNBIND", Control, 2, 1)?,
            (QUEUE, 10) => fields.command("DECLARE QUEUE", Control, 0, 16)?,
            (QUEUE, 30) => fields.command("PURGE", Write, 0, 1)?,
            (QUEUE, 40) => fields.command("DELETE QUEUE", Write, 0, 4)?,
            (QUEUE, 50) => fields.command("UNBIND", Control, 2, 0)?,
            (CONFIRM, 10) => Self::ConfirmSelect { no_wait: fields.flags()? & 1 != 0 },
            (TX, 10) => Self::TxSelect,
            (TX, 20) => Self::TxCommit,
            (TX, 30) => Self::TxRollback,
            (CONNECTION, 41) | (CHANNEL, 11) | (EXCHANGE | QUEUE | CONFIRM | TX, _) => Self::Ok,
            (CONNECTION | CHANNEL | ACCESS, _) => Self::Ignored,
            _ => return None,
        })
    }

    fn basic(method: u16, mut fields: Fields<'_>) -> Option<Self> {
        Some(match method {
            10 => Self::housekeeping("set prefetch"),
            20 => {
                let (queue, consumer, flags) = (fields.name()?, fields.string()?, fields.flags()?);
                let source = Source { queue, auto_ack: flags & 2 != 0 };
                Self::Consume { source, consumer, no_wait: flags & 8 != 0 }
            }
            21 => Self::ConsumeOk { consumer: fields.string()? },
            30 => Self::Cancel { consumer: fields.string()?, no_wait: fields.flags()? & 1 != 0 },
            40 => Self::Content(Envelope::Publish {
                route: route(&fields.name()?, &fields.string()?),
            }),
            50 => Self::Content(Envelope::Return {
                reason: fields.name()?,
                route: route(&fields.string()?, &fields.string()?),
            }),
            60 | 71 => Self::Content(Envelope::Deliver {
                consumer: if method == 60 { Some(fields.string()?) } else { None },
                tag: fields.0.try_get_u64().ok()?,
                is_redelivered: fields.flags()? & 1 != 0,
            }),
            70 => Self::Get(Source { queue: fields.name()?, auto_ack: fields.flags()? & 1 != 0 }),
            72 => Self::GetEmpty,
            80 | 90 | 120 => {
                let (tag, flags) = (fields.0.try_get_u64().ok()?, fields.flags()?);
                let verb = match (method, flags & 3) {
                    (80, _) => "ACK",
                    (90, 1) | (120, 2..) => "REQUEUE",
                    _ => "REJECT",
                };
                Self::Settle { tag, multiple: method != 90 && flags & 1 != 0, verb }
            }
            110 => Self::housekeeping("recover"),
            11 | 31 | 111 => Self::Ok,
            _ => Self::Ignored,
        })
    }

    const fn housekeeping(verb: &'static str) -> Self {
        Self::Command { verb, name: String::new(), class: CallClass::Housekeeping, no_wait: false }
    }
}

impl Header {
    /// Each bit of the flags, starting with the highest, says whether a property is present.
    pub(super) fn parse(payload: &[u8]) -> Option<Self> {
        const HEADERS: u16 = 2;
        const DELIVERY_MODE: u16 = 3;
        const PRIORITY: u16 = 4;
        const MESSAGE_ID: u16 = 8;
        let mut fields = Fields(payload.get(4..)?);
        let (size, flags) = (fields.0.try_get_u64().ok()?, fields.0.try_get_u16().ok()?);
        let mut header = Self { size, ..Self::default() };
        for property in (0..=MESSAGE_ID).filter(|it| flags & (0x8000 >> it) != 0) {
            match property {
                HEADERS => _ = fields.long_string()?,
                DELIVERY_MODE => header.is_persistent = fields.flags()? == 2,
                PRIORITY => _ = fields.flags()?,
                MESSAGE_ID => header.message_id = Some(fields.string()?),
                _ => _ = fields.string()?,
            }
        }
        Some(header)
    }
}

impl<'a> Fields<'a> {
    /// Reads a name, skips some strings, and tests the flags against the mask for `no-wait`.
    fn command(
        &mut self,
        verb: &'static str,
        class: CallClass,
        skipped: usize,
        mask: u8,
    ) -> Option<Method> {
        let name = self.name()?;
        (0..skipped).try_for_each(|_| self.string().map(drop))?;
        Some(Method::Command { verb, name, class, no_wait: self.flags()? & mask != 0 })
    }

    fn error(&mut self, class: u16) -> Option<Response> {
        let reason = self.name()?;
        let code = reason.split(' ').next().map(String::from);
        Some(Response::error(&reason, code, class == CONNECTION))
    }

    fn password(&mut self) -> Option<String> {
        let (_properties, mechanism) = (self.long_string()?, self.string()?);
        let mut response = Self(self.long_string()?);
        if mechanism == "PLAIN" {
            return response.0.split(|it| *it == 0).nth(2).map(text_of);
        }
        // AMQPLAIN sends a table of strings.
        loop {
            let (key, _type, value) =
                (response.string()?, response.flags()?, response.long_string()?);
            if key == "PASSWORD" {
                return Some(text_of(value));
            }
        }
    }

    /// The first string of most methods, which follows a reserved field or a reply code.
    fn name(&mut self) -> Option<String> {
        take(&mut self.0, 2).and_then(|_| self.string())
    }

    fn string(&mut self) -> Option<String> {
        let length = self.0.try_get_u8().ok()?;
        take(&mut self.0, length.into()).map(text_of)
    }

    fn long_string(&mut self) -> Option<&'a [u8]> {
        let length = self.0.try_get_u32().ok()?;
        take(&mut self.0, length.into())
    }

    fn flags(&mut self) -> Option<u8> {
        self.0.try_get_u8().ok()
    }
}

fn route(exchange: &str, key: &str) -> String {
    let separator = if exchange.is_empty() || key.is_empty() { "" } else { ":" };
    [exchange, separator, key].concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn closing_a_channel_is_a_rejection_and_closing_the_connection_is_a_failure() {
        use crate::protocol::decoder::Outcome::{Failed, Rejected};
        for (class, expected) in [(CHANNEL, Rejected), (CONNECTION, Failed)] {
            assert_eq!(Fields(b"\0\0\x02no").error(class).unwrap().outcome, expected);
        }
    }
}
