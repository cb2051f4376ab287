//! An agent that can be cancelled and a subscription that lives for years, each with tests that take a moment.

use std::future::pending;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use chrono::{DateTime, Months, Utc};
use fitzwire::testing::{RunFlowOptions, run_flow};
use fitzwire::{
    Client, Code, ConsumeOptions, Error, FinalError, QueueCancelOptions, QueueConsumer, QueueJobState, QueueMessage,
    QueueSignalOptions, SendOptions, StepOptions, typed,
};
use serde::{Deserialize, Serialize};
use tokio::sync::Notify;

type Result<T = ()> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

const DAY: Duration = Duration::from_hours(24);
const YEAR: Duration = Duration::from_hours(366 * 24);

#[derive(Serialize, Deserialize)]
struct ToolCall {
    id: String,
}

async fn agent(job: &QueueMessage, app: &App, task: &str) -> Result {
    job.flow(async |flow| {
        let work = async {
            let sandbox = flow.step("open", || app.open_box(task)).await?;
            while let Some(call) = flow.step("think", || app.think(&sandbox)).await? {
                let approval = flow.wait::<bool>(format!("approval-{}", call.id), Some(DAY)).await;
                if approval.is_some_and(|approval| approval.value) {
                    flow.step("tool", || app.use_tool(&sandbox, &call)).await?;
                }
            }
            Ok(())
        };
        let outcome = flow.cancellable(work).await;
        flow.step_with("close", || app.close_box(task), StepOptions::default().shield(true)).await?;
        outcome?
    })
    .await
}

async fn cancel(agents: &typed::Queue<String>, id: u64) -> std::result::Result<(), Error> {
    agents.cancel(id, QueueCancelOptions::default().graceful(true)).await?;
    Ok(())
}

async fn approve(agents: &typed::Queue<String>, id: u64, call_id: &str) -> std::result::Result<(), Error> {
    agents.signal(id, format!("approval-{call_id}"), &true, QueueSignalOptions::default().exact(true)).await?;
    Ok(())
}

#[derive(Serialize, Deserialize)]
struct Plan {
    customer: String,
    month: u32,
    due: DateTime<Utc>,
}

impl Plan {
    fn next_month(self) -> Self {
        Self { month: self.month + 1, due: self.due + Months::new(1), ..self }
    }
}

async fn subscription(job: &QueueMessage, app: &App, plan: Plan) -> Result {
    job.flow(async |flow| {
        if flow.wait_until::<()>("stop", plan.due.into()).await.is_some() {
            return Ok(());
        }
        let key = format!("{}/{}", plan.customer, plan.month); // an idempotency key
        flow.step("charge", || app.charge(&key)).await?;
        flow.restart(plan.next_month()).await
    })
    .await
}

/// Runs the tests.
pub async fn run(client: &Client) -> Result {
    an_agent_that_is_cancelled_during_a_step_closes_its_box_once(client).await?;
    an_agent_that_fails_closes_its_box(client).await?;
    a_late_approval_is_rejected(client).await?;
    three_years_are_billed_36_times(client).await
}

async fn start_agents(client: &Client) -> Result<(typed::Queue<String>, Arc<App>, QueueConsumer)> {
    let (agents, app) = (typed::Queue::<String>::new(client, "queue://acme/ai/agents"), Arc::<App>::default());
    let shared = Arc::clone(&app);
    let handler = typed::handler(async move |task: String, job| agent(&job, &shared, &task).await);
    let worker = agents.consume(handler, ConsumeOptions::default()).await?;
    Ok((agents, app, worker))
}

async fn an_agent_that_is_cancelled_during_a_step_closes_its_box_once(client: &Client) -> Result {
    let (agents, app, worker) = start_agents(client).await?;
    let id = agents.send(&"endless".into(), SendOptions::default().keep_finished(DAY)).await?;
    app.thinking.notified().await;
    cancel(&agents, id).await?;
    let job = run_flow(client, agents.route(), id, RunFlowOptions::default()).await?;
    assert_eq!(job.state, QueueJobState::Cancelled);
    assert_eq!(app.calls(), ["open endless", "think", "close endless"]);
    Ok(worker.drain().await?)
}

async fn an_agent_that_fails_closes_its_box(client: &Client) -> Result {
    let (agents, app, worker) = start_agents(client).await?;
    let id = agents.send(&"impossible".into(), SendOptions::default()).await?;
    let job = run_flow(client, agents.route(), id, RunFlowOptions::default()).await?;
    assert_eq!(job.state, QueueJobState::Dead);
    assert_eq!(app.calls(), ["open impossible", "think", "close impossible"]);
    Ok(worker.drain().await?)
}

async fn a_late_approval_is_rejected(client: &Client) -> Result {
    let (agents, app, worker) = start_agents(client).await?;
    let id = agents.send(&"report".into(), SendOptions::default().keep_finished(DAY)).await?;
    run_flow(client, agents.route(), id, RunFlowOptions::default().until("approval-2")).await?;
    assert_eq!(approve(&agents, id, "1").await.unwrap_err().code(), Code::QueueWaitEnded);
    approve(&agents, id, "2").await?;
    let job = run_flow(client, agents.route(), id, RunFlowOptions::default()).await?;
    assert_eq!(job.state, QueueJobState::Completed);
    assert_eq!(app.calls(), ["open report", "think", "think", "tool 2 in report", "think", "close report"]);
    Ok(worker.drain().await?)
}

async fn three_years_are_billed_36_times(client: &Client) -> Result {
    let (plans, app) = (typed::Queue::<Plan>::new(client, "queue://acme/shop/plans"), Arc::<App>::default());
    let shared = Arc::clone(&app);
    let handler = typed::handler(async move |plan, job| subscription(&job, &shared, plan).await);
    let _worker = plans.consume(handler, ConsumeOptions::default()).await?;

    let plan = Plan { customer: "ada".into(), month: 1, due: Utc::now() + Months::new(1) };
    let id = plans.send(&plan, SendOptions::default()).await?;
    run_flow(client, plans.route(), id, RunFlowOptions::default().advance(3 * YEAR)).await?;
    assert_eq!(app.calls().len(), 36);

    run_flow(client, plans.route(), id, RunFlowOptions::default().signals("stop", [()])).await?;
    assert_eq!(app.calls(), Vec::from_iter((1..=36).map(|month| format!("charge ada/{month}"))));
    Ok(())
}

/// Stands for the model, the sandboxes and the payment provider, and records their calls.
#[derive(Default)]
struct App {
    calls: Mutex<Vec<String>>,
    /// Is notified when the model has begun a thought that never ends.
    thinking: Notify,
}

impl App {
    async fn open_box(&self, task: &str) -> Result<String> {
        self.record(format!("open {task}")).await.map(|()| task.to_owned())
    }

    /// Asks for two tools in all, unless the task is endless or impossible.
    async fn think(&self, sandbox: &str) -> Result<Option<ToolCall>> {
        self.record("think".to_owned()).await?;
        let thoughts = self.calls().iter().filter(|call| *call == "think").count();
        match sandbox {
            "endless" => {
                self.thinking.notify_one();
                pending().await
            }
            "impossible" => Err(FinalError::new("the model has no answer").into()),
            _ => Ok((thoughts <= 2).then(|| ToolCall { id: thoughts.to_string() })),
        }
    }

    async fn use_tool(&self, sandbox: &str, call: &ToolCall) -> Result {
        self.record(format!("tool {} in {sandbox}", call.id)).await
    }

    /// Finds the box by its task, so it also closes one whose opening was cancelled.
    async fn close_box(&self, task: &str) -> Result {
        self.record(format!("close {task}")).await
    }

    async fn charge(&self, key: &str) -> Result {
        self.record(format!("charge {key}")).await
    }

    fn record(&self, call: String) -> std::future::Ready<Result> {
        self.calls.lock().unwrap().push(call);
        std::future::ready(Ok(()))
    }

    fn calls(&self) -> Vec<String> {
        self.calls.lock().unwrap().clone()
    }
}
