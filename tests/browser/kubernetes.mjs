// Fills a server that runs kubernetes.yml with about 300 alerts, as the rules of kube-prometheus label them: every
// alert of a rule has the same summary, and `instance`, `job` and `service` name the exporter.

import { setTimeout as sleep } from "node:timers/promises";
import { post, postAlerts, postSilence } from "./seed.mjs";

const NAMESPACES = ["checkout", "payments", "search", "postgres", "kafka", "ingress", "ci", "kube-system"];
const APPS = ["api", "worker", "web", "cache", "gateway", "indexer", "mailer", "proxy"];
const STATE_METRICS = { instance: "10.42.3.17:8080", job: "kube-state-metrics", service: "kube-state-metrics" };

const minutesAgo = (count) => new Date(Date.now() - count * 60000).toISOString();
const app = (i) => APPS[Math.floor(i / NAMESPACES.length) % APPS.length];
const pod = (i) => `${app(i)}-7f9c8d6b5-${(60466176 + i * 7654321).toString(36).slice(-5)}`;
const node = (i) => `ip-10-0-1-${10 + i}.eu-west-1.compute.internal`;
const inNamespace = (i, labels) => ({ ...STATE_METRICS, namespace: NAMESPACES[i % NAMESPACES.length], ...labels });
const ofPod = (i) => inNamespace(i, { pod: pod(i), container: app(i) });
const ofVolume = (i) => ({
  instance: `10.0.1.${10 + i}:10250`,
  job: "kubelet",
  metrics_path: "/metrics",
  node: node(i),
  namespace: ["postgres", "kafka", "payments", "ingress"][i % 4],
  persistentvolumeclaim: `data-${i}`,
});

// The name, severity, number of alerts, summary and labels of each rule.
/** @type {[string, string, number, string, (i: number) => object][]} */
const RULES = [
  ["KubePodCrashLooping", "warning", 63, "Pod is crash looping.", ofPod],
  ["KubePodNotReady", "warning", 48, "Pod has been in a non-ready state for more than 15 minutes.", ofPod],
  ["CPUThrottlingHigh", "info", 64, "Processes experience elevated CPU throttling.", ofPod],
  ["KubeJobFailed", "warning", 40, "Job failed to complete.", (i) => inNamespace(i, { job_name: `${app(i)}-${i}` })],
  [
    "KubeDeploymentReplicasMismatch",
    "warning",
    56,
    "Deployment has not matched the expected number of replicas.",
    (i) => inNamespace(i, { deployment: app(i) }),
  ],
  ["KubePersistentVolumeFillingUp", "critical", 6, "PersistentVolume is filling up.", ofVolume],
  ["KubeNodeNotReady", "critical", 1, "Node is not ready.", (i) => ({ ...STATE_METRICS, node: node(i) })],
  ["KubeletTooManyPods", "warning", 12, "Kubelet is running at capacity.", (i) => ({ node: node(i) })],
  [
    "TargetDown",
    "warning",
    8,
    "One or more targets are unreachable.",
    (i) => ({ namespace: NAMESPACES[i], job: "api" }),
  ],
  ["Watchdog", "none", 1, "An alert that should always be firing.", () => ({})],
];

export function kubernetesAlert(alertname, severity, summary, labels, age = 0) {
  return {
    labels: { alertname, severity, cluster: "prod-eu-1", prometheus: "monitoring/k8s", ...labels },
    annotations: { summary, runbook_url: `https://runbooks.example/${alertname.toLowerCase()}` },
    startsAt: minutesAgo(age),
  };
}

// The pod whose alert has paged, was acknowledged and has resolved.
export const CRASHED = "orders-5d8f7c9b4-x2k4q";

// Posts the alerts and 40 silences, plays an incident, and waits until history has it.
export async function seedKubernetes(url) {
  for (let i = 0; i < 40; i += 1) {
    const matcher = i % 4 ? ["pod", pod(3 * i)] : ["job_name", `.*-${i}`, true];
    await postSilence(url, [matcher], { createdBy: ["bob", "fay"][i % 2], comment: `OPS-${400 + i}` });
  }
  const all = RULES.flatMap(([name, severity, count, summary, labels], rule) =>
    Array.from({ length: count }, (_, i) => kubernetesAlert(name, severity, summary, labels(i), 3 + 7 * rule + i)),
  );
  // History lists the newest firing first.
  const crashes = [CRASHED, "orders-5d8f7c9b4-z9m7w"].map((pod, i) => {
    const labels = { ...STATE_METRICS, namespace: "checkout", pod, container: "orders", reason: "OOMKilled" };
    return kubernetesAlert("KubeContainerOOMKilled", "critical", "Container ran out of memory.", labels, 40 + i);
  });
  await postAlerts(url, [...all, ...crashes]);
  await post(url, "/api/v2/overrides", { schedule: "shop", person: "ann", createdBy: "hal", duration: "12h" });
  const matchers = [{ name: "alertname", value: "KubeContainerOOMKilled", isRegex: false }];
  await untilRecorded(url, "kind=notification&filter=container=orders&receiver=ann-push");
  await post(url, "/api/v2/acknowledgements", { matchers, createdBy: "ann", comment: "Raising the *limit*" });
  await sleep(20);
  await postAlerts(
    url,
    crashes.map((it) => ({ ...it, endsAt: minutesAgo(0) })),
  );
  await untilRecorded(url, "kind=resolved&filter=container=orders");
  await untilRecorded(url, "kind=notification&receiver=db-backup");
}

// Lets one alert of each rule fire in real time, because history cannot be backdated. Takes six minutes.
export async function playIncident(url) {
  const played = RULES.slice(0, 7).map(async ([name, severity, , summary, labels], rule) => {
    await sleep((15 + 35 * (6 - rule)) * 1000);
    const alert = kubernetesAlert(name, severity, summary, labels(rule));
    await postAlerts(url, [alert]);
    if (rule % 3 === 1) return;
    await sleep((60 + 35 * rule) * 1000);
    await postAlerts(url, [{ ...alert, endsAt: minutesAgo(0) }]);
  });
  await Promise.all([...played, sleep(6 * 60000)]);
}

// Waits for an event in history, which is written in batches.
export async function untilRecorded(url, query) {
  for (let attempt = 0; attempt < 240; attempt += 1) {
    const response = await fetch(`${url}/api/v2/history?${query}`);
    if (response.ok && (await response.json()).events.length) return;
    await sleep(250);
  }
  throw new Error(`history has no event with ${query}`);
}
