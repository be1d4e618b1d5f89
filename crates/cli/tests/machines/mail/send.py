"""Sends a message to each HOST:PORT, with TLS if the server has it."""

import smtplib, ssl, sys
from email.message import EmailMessage

context = ssl.create_default_context()
for number, address in enumerate(sys.argv[1:]):
    host, port = address.split(":")
    if port == "465":
        mail = smtplib.SMTP_SSL(host, 465, "client", context=context)
    else:
        mail = smtplib.SMTP(host, int(port), "client")
    with mail:
        mail.ehlo()
        if mail.has_extn("starttls"):
            mail.starttls(context=context)
        if mail.has_extn("auth") or isinstance(mail.sock, ssl.SSLSocket):
            mail.login("shop", "hunter2")
            print("logged in with hunter2", flush=True)
        message = EmailMessage()
        message["Subject"] = f"Grüße over {type(mail.sock).__name__}"
        message.set_content(("." * 70 + "\n") * 5_000)
        mail.send_message(message, "shop@site.test", f"ann{number}@site.test")
