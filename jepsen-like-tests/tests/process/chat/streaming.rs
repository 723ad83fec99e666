//! Streaming messages on a real cluster. The example `answers` measures them.

use std::process::Stdio;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use quorate_torture::cli::finish;
use quorate_torture::cluster::Cluster;
use quorate_torture::http::Call;
use quorate_torture::streaming::{prepare, text, write_through_kills};
use reqwest::Method;
use tokio::io::AsyncWriteExt;

use crate::WAIT_LIMIT;

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn every_reader_ends_with_the_final_text_though_the_leader_and_the_writers_node_die() {
        let (cluster, tokens) = (Cluster::options().start().await.unwrap(), 450);
        let (readings, took) = write_through_kills(&cluster, tokens, 3).await.unwrap();
        for reading in readings {
            assert_eq!(reading.texts[&1], text(tokens));
            assert!(reading.checkpoints as u64 <= took.as_secs() / 2, "{reading:?}");
            assert!(reading.states.len() > reading.checkpoints + 1, "no delta came");
        }
        cluster.verify().await.unwrap();
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn the_command_line_streams_its_input_until_it_is_stopped_or_interrupted() {
        let cluster = Cluster::options().start().await.unwrap();
        let position = prepare(&cluster, 1).await.unwrap();
        let feed = Call::get(format!("/v1/stream?with=deltas&position={position}")).as_user("reader-0");
        let mut feed = cluster.stream(1, feed).await.unwrap().unwrap();
        let args = ["send", "answers", "-", "--stream", "--as=assistant", "--client-id=a"];
        let mut child = cluster.cli(&args).stdin(Stdio::piped()).spawn().unwrap();
        let mut input = child.stdin.take().unwrap();
        // The first piece ends inside a character.
        let (first, second) = "tea 茶".as_bytes().split_at(5);
        for (piece, end) in [(first, "tea "), (second, "茶")] {
            input.write_all(piece).await.unwrap();
            let delta = feed.next_named("delta", WAIT_LIMIT).await.unwrap().unwrap();
            assert!(delta.data["text"].as_str().unwrap().ends_with(end), "{delta:?}");
        }
        let stop = Call::new(Method::POST, "/v1/rooms/answers/messages/1/stop").as_user("reader-0");
        cluster.expect(2, stop, 204).await.unwrap();
        let output = finish(child, WAIT_LIMIT).await.unwrap();
        assert_eq!(output.code, Some(0), "{output:?}");
        // A repeat leaves the finished message as it is.
        let repeat = cluster.cli(&args).stdin(Stdio::null()).spawn().unwrap();
        assert_eq!(finish(repeat, WAIT_LIMIT).await.unwrap().stdout, output.stdout);
        let message = cluster.expect(3, Call::get("/v1/rooms/answers/messages/1"), 200).await;
        let message = message.unwrap().json().unwrap();
        assert_eq!(
            (&message["text"], &message["streaming"]),
            (&"tea 茶".into(), &false.into())
        );

        // Ctrl-C finishes the message with the text so far, though the input is still open.
        let mut child = cluster.cli(&args[..5]).stdin(Stdio::piped()).spawn().unwrap();
        let mut input = child.stdin.take().unwrap();
        input.write_all(b"half").await.unwrap();
        while feed.next_named("delta", WAIT_LIMIT).await.unwrap().unwrap().data["seq"] != 2 {}
        kill(Pid::from_raw(child.id().unwrap().cast_signed()), Signal::SIGINT).unwrap();
        assert_eq!(finish(child, WAIT_LIMIT).await.unwrap().code, Some(0));
        let message = cluster.expect(3, Call::get("/v1/rooms/answers/messages/2"), 200).await;
        let message = message.unwrap().json().unwrap();
        assert_eq!(
            (&message["text"], &message["streaming"]),
            (&"half".into(), &false.into())
        );

        // A writer that follows a killed one does not mix its text into the first one's.
        let args = ["send", "answers", "-", "--stream", "--as=assistant", "--client-id=b"];
        let mut first = cluster.cli(&args).stdin(Stdio::piped()).spawn().unwrap();
        first.stdin.as_mut().unwrap().write_all(b"old").await.unwrap();
        while feed.next_named("edit", WAIT_LIMIT).await.unwrap().unwrap().data["seq"] != 3 {}
        first.kill().await.unwrap();
        let stop = Call::new(Method::POST, "/v1/rooms/answers/messages/3/stop").as_user("reader-0");
        cluster.expect(2, stop, 204).await.unwrap();
        // The writer learns of the stop from an append, so it appends before it finishes.
        let mut second = cluster.cli(&args).stdin(Stdio::piped()).spawn().unwrap();
        let mut input = second.stdin.take().unwrap();
        input.write_all(b"a new answer").await.unwrap();
        let text = loop {
            let event = feed.next(WAIT_LIMIT).await.unwrap().unwrap();
            if let Some(text) = event.data["text"].as_str().filter(|text| *text != "old") {
                break text.to_owned();
            }
        };
        assert_eq!(text, "a new answer");
        assert_eq!(finish(second, WAIT_LIMIT).await.unwrap().code, Some(0));
    }
}
