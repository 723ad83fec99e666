//! Tests which commands may use the last space of nearly full disks.

use quorate_state_machine::EntryMeta;
use quorate_state_machine::low_disk::{Admission, admission};

use crate::scripts::envelope;
use crate::world::World;

#[test]
fn admins_can_always_sign_in_and_free_space_and_others_within_a_limit() {
    let mut world = World::default();
    for line in ["raise-version 6", "issuer idp ada 10 admin=true", "issuer idp ben 11"] {
        world.apply(EntryMeta::default(), &envelope(line)).response.unwrap();
    }
    let check =
        |line: &str, expected| assert_eq!(admission(&world.memory, &envelope(line)).unwrap(), expected, "{line}");
    // With the byte for its length, this text is encoded like a hash.
    let hash = "h".repeat(31);
    let redeem_code = format!("RedeemCode ID {hash} {hash} A {hash} {hash} {hash} 1000 60000");
    let enter_code = format!("@USER AdvanceUserCode {hash} 0");
    for line in [
        redeem_code.as_str(),
        enter_code.as_str(),
        "redeem-login-token 100 USER 20 asker=10",
        "sign-in USER 20 password_hash=a",
        "sign-in-with USER 20 totp 100 password_hash=a",
        "guess ID",
        "issuer idp USER 20",
        "sign-in-as idp USER 20",
        "prolong idp USER 20 ttl=1000",
        "open-session USER 20",
        "@USER open-session ada 20",
        "@USER allow-password ada 20",
        "set-password USER 20 new",
        "@USER add-totp 100",
        "@USER update-user ben role=admin",
        "@USER update-user ben password_hash=new",
        "@USER update-room den keep=1",
        "@USER matrix-redact 1 $1-4-e2",
        "@USER matrix-member 1 @ben:x leave",
        "@USER matrix-member 1 @ben:x ban",
        "@USER ban den ben",
        "@USER PutAlias den None",
    ] {
        check(&line.replace("USER", "ada").replace("ID", "1"), Admission::Always);
        check(&line.replace("USER", "ben").replace("ID", "2"), Admission::Limited);
    }
    check("issuer idp newcomer 20 admin=true", Admission::Always);
    check("matrix-service-session 90 ben 20", Admission::Limited);
    let ask = format!("AdvanceUserCode {hash} 1 {hash} TV app.example None 1000");
    check(&ask, Admission::Limited);
    check("@ben delete-room den", Admission::Always);
    for line in [
        "send den hello",
        "upload 1 cat",
        "create-user eve",
        "update-room den title=Den",
        "update-user ben role=admin display_name=Ben",
        "@ada matrix-member 1 @ada:x join",
    ] {
        check(line, Admission::Refused);
    }
}
