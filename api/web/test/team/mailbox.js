// An SMTP server on loopback that keeps the mails that it gets.

import { simpleParser } from "mailparser";
import { SMTPServer } from "smtp-server";
import { eventually } from "../../../sdk/typescript/test/until.js";

/** Starts a server without TLS and passwords. A mail is what `mailparser` returns, with `recipients` and `links`. */
export async function startMailbox() {
  const all = [];
  const taken = new Set();
  const refusals = new Map();
  const check = ({ address }, _, done) => {
    const text = refusals.get(address);
    done(text && Object.assign(new Error(text), { responseCode: 550 }));
  };
  const server = new SMTPServer({
    disabledCommands: ["AUTH", "STARTTLS"],
    disableReverseLookup: true,
    closeTimeout: 1,
    onMailFrom: check,
    onRcptTo: check,
    onData(stream, { envelope }, done) {
      const recipients = envelope.rcptTo.map(({ address }) => address);
      simpleParser(stream).then((mail) => {
        all.push({ ...mail, recipients, links: mail.text?.match(/https?:\/\/\S+/g) ?? [] });
        done();
      }, done);
    },
  });
  // A node that is killed resets its connection.
  server.on("error", () => undefined);
  await new Promise((done) => server.listen(0, "127.0.0.1", done));
  return {
    port: server.server.address().port,
    all,
    /** The texts with which to refuse senders and recipients, by their address. */
    refusals,

    /** Waits for a mail to this address that no earlier call has returned. */
    async next(address, subject = /^/) {
      const isWanted = (mail) => !taken.has(mail) && mail.recipients.includes(address) && subject.test(mail.subject);
      await eventually(() => all.some(isWanted), `a mail to ${address} with the subject ${subject}`);
      const mail = all.find(isWanted);
      taken.add(mail);
      return mail;
    },

    stop: () => new Promise((done) => server.close(done)),
  };
}
