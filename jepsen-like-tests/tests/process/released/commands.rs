//! The commands of a released build work with nodes of this one, also on data that the release does not know.

use quorate_torture::cluster::Cluster;
use serde_json::json;

use super::{FORMAT_3, Unpacked, printed, provided};
use crate::chat::notifications::listen;
use crate::chat::notifications::phones::{Setup, phone};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_command_of_format_3_lists_phones() {
    let Some(folder) = provided() else { return };
    let released = Unpacked::binary(FORMAT_3, &folder);
    let setup = Box::pin(Setup::start(Cluster::options().nodes(1))).await;
    let mut with_voip = phone("ios", "callkit");
    with_voip["phone"]["voip_token"] = phone("ios", "voip")["phone"]["token"].take();
    setup.register("callkit", &with_voip).await;
    setup.register("android", &phone("android", "android")).await;
    let url = listen(|_| None).await;
    let secret = format!("whsec_{}", "A".repeat(32));
    setup.register("pager", &json!({ "url": url, "secret": secret })).await;

    let endpoints = setup.cluster.endpoints();
    let list = ["notify", "list", "--as", "ann", "--endpoints", endpoints.as_str()];
    let listed = Box::pin(printed(&released.join("quorate"), &list)).await;
    assert!(listed.contains("phone:ios:") && listed.contains("pager"), "{listed}");
}
