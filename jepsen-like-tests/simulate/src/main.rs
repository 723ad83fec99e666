//! The `simulate` command. It runs seeds, prints their results, and shows how to replay a failed one.

use std::process::ExitCode;

use clap::Parser;
use quorate_simulate::{Counts, Settings, run};

/// Simulates one cluster per seed under crashes, partitions and membership changes. The same seed gives the same run.
#[derive(Debug, Parser)]
#[command(version)]
struct Args {
    /// The number of seeds to run.
    #[arg(long, default_value_t = 100)]
    seeds: u64,
    /// The first seed to run.
    #[arg(long, default_value_t = 1)]
    first_seed: u64,
    /// Runs only this seed and prints its full trace.
    #[arg(long, value_name = "SEED", conflicts_with_all = ["seeds", "first_seed"])]
    replay: Option<u64>,
    /// For how many simulated seconds faults are injected, per seed.
    #[arg(long, default_value_t = 30, value_parser = clap::value_parser!(u64).range(1..))]
    seconds: u64,
    /// The number of nodes: 3 or 5. By default, it is chosen at random from the seed.
    #[arg(long, value_parser = three_or_five)]
    nodes: Option<u64>,
}

/// Parses the cluster size. An even size would need a larger majority without tolerating more failures.
fn three_or_five(text: &str) -> Result<u64, String> {
    match text {
        "3" => Ok(3),
        "5" => Ok(5),
        _ => Err("the number of nodes must be 3 or 5".to_owned()),
    }
}

fn main() -> ExitCode {
    let args = Args::parse();
    tracing_subscriber::fmt()
        .with_env_filter(tracing_subscriber::EnvFilter::try_from_default_env().unwrap_or_else(|_| "off".into()))
        .with_writer(std::io::stderr)
        .init();
    let settings = Settings {
        seconds: args.seconds,
        nodes: args.nodes,
    };
    let seeds = match args.replay {
        Some(seed) => seed..seed.saturating_add(1),
        None => args.first_seed..args.first_seed.saturating_add(args.seeds),
    };
    let mut sum = Counts::default();
    let mut failed = 0;
    for seed in seeds {
        let began = std::time::Instant::now();
        let outcome = run(seed, settings);
        sum.add(&outcome.counts);
        if args.replay.is_some() {
            println!("{}", outcome.trace);
        }
        match &outcome.violation {
            None => eprintln!(
                "seed {seed} ({:.1} s): {}",
                began.elapsed().as_secs_f64(),
                outcome.counts
            ),
            Some((checker, what)) => {
                failed += 1;
                let nodes = args.nodes.map_or(String::new(), |nodes| format!(" --nodes {nodes}"));
                println!(
                    "seed {seed}: VIOLATION found by {checker}: {what}\n  repeat it: simulate --replay {seed} --seconds {}{nodes}",
                    args.seconds
                );
            }
        }
    }
    println!("{failed} seeds with a violation; {sum}");
    if failed > 0 {
        ExitCode::FAILURE
    } else {
        ExitCode::SUCCESS
    }
}
