// What the console reads of the cluster's answers: docs/reference/control-protocol.md,
// holdfast-plan(1), holdfast-api(1).

/**
 * @typedef {{code: string, text: string}} Reason
 * @typedef {{node: string, code: string, text: string, detail?: string}} Rejected
 * @typedef {{node: string, path: string}} Log
 * @typedef {{cpu_milli: number?, memory_bytes: number?}} Amounts
 * @typedef {"view" | "operate" | "administer"} Role
 * @typedef {"ok" | "warning" | "critical"} Severity
 * @typedef {{severity: Severity, code: string?, text?: string?, available?: boolean, unknown?: boolean,
 *     checking?: boolean}} Health
 *
 * @typedef {{name: string, state: string, role: string, site: string?, public: string, drained: boolean,
 *     quarantined: boolean, since_ms: number, links: Record<string, boolean?>,
 *     capacity?: {counts: Amounts?, used?: Amounts?}}} Node
 * @typedef {{bytes: number?, ms: number?, apply_bytes?: number?, apply_ms?: number?}} Lag
 * @typedef {{role: string, safe: boolean, leader: string, turn: string?, wanted: number, safe_copies: number,
 *     source?: string, lag?: Lag?, streams?: boolean?, story?: {time_ms: number, text: string}[],
 *     rule?: {text: string}?, standby?: boolean,
 *     other_site?: {addresses: string[], streams: boolean?, lag: Lag}?}} Copy
 * @typedef {{name: string, phase: string, owner: string?, target: string?, next: string?, wanted: boolean,
 *     could_not?: {node: string, reason: Reason}[], generation: number, since_ms: number, reason: Reason?,
 *     engine: string, address: string?, network_name: string?, recovery_ms: number?, degraded: boolean,
 *     demand?: {counts: Amounts?}, last_owner?: string?, recovery_assumed?: boolean, health?: Health,
 *     copy?: Copy?, awaited?: {text: string}?, recovery_target?: {text: string, hint?: string?}?,
 *     failing_over?: boolean, tls?: string?, server?: Server?,
 *     primary?: string?, members?: Member[], maintenance?: boolean, pending_restart?: string[]}} Instance
 * @typedef {{version: string, certificate_expires_ms: number}} Server
 * @typedef {{name: string, node: string, owner: string?, role: string, state: string, synchronized: boolean,
 *     synchronous?: boolean, promote?: boolean, delay_ms?: number, standby_leader?: boolean, server?: Server?,
 *     lag: Lag?, progress: string?, reason: Reason?, demand?: {counts: Amounts?}, health?: Health}} Member
 * @typedef {{code: string, text: string, hint?: string, node?: string, instance?: string, since_ms?: number,
 *     retry_ms?: number, detail?: string, log?: Log, rejected?: Rejected[], severity?: Severity,
 *     member?: string}} Warning
 * @typedef {{answers: boolean, text: string}} Witness
 * @typedef {{name: string, quorate: boolean, current: boolean, decided_ms: number, votes: number, expected: number,
 *     witness_disk: Witness?, witness_host: Witness?, coordinator: string?, config_version: number,
 *     maintenance?: boolean}} Cluster
 * @typedef {{time_ms: number, instance: string, text: string, planned: boolean, outage_ms: number,
 *     reason?: Reason?}} Last
 * @typedef {{self: {name: string, state: string}, you?: {name: string, role: Role}, time_ms: number, cluster: Cluster,
 *     nodes: Node[], instances: Instance[], last: Last?, warnings: Warning[], health?: Health,
 *     shipping?: Shipping, patch?: Patch?, operations?: Operation[]}} Status
 *
 * @typedef {{name: string, way: string, lag_ms: number?, shipped_ms: number?,
 *     verified_ms?: number?, damaged?: {file: string, problem: string}[]?, fault: string?,
 *     base_fault: string?, base_ms: number?, bases: number?, waiting_bytes: number?, used_bytes: number?,
 *     tested_ms?: number?, tested_newest?: boolean?, corrupt?: string?, progress?: string?,
 *     free_bytes: number?, ranges?: {from_ms: number, to_ms: number}[]?}} Backup
 * @typedef {{instances: Backup[], keep_ms: number?, mark: {time_ms: number}?, folder?: string?, encrypted?: boolean,
 *     remote?: boolean, drill: {time_ms: number?, took_ms: number?, fault: string?}?}} Shipping
 * @typedef {{state: string, paused: boolean, text: string, hint: string?, node: string?, detail: string?}} Patch
 * @typedef {{id: number, kind: string, instance: string, state: string, text: string, by: string, begun_ms: number,
 *     since_ms: number, committed: boolean, progress: string?, detail: string?, messages?: {text: string}[],
 *     steps: {text: string, state: string, commits: boolean}[]}} Operation
 * @typedef {{name: string, step: string, rebooted: boolean, packages_left_out: number,
 *     packages: {name: string, before: string?, after: string?}[]?}} PatchNode
 * @typedef {Patch & {begun_ms: number, ended_ms: number?, by: string, nodes: PatchNode[],
 *     instances: {name: string, outages: number, outage_ms: number}[]}} PatchReport
 *
 * @typedef {{time_ms: number, kind: string, text: string, took_ms?: number, rejected?: Rejected[]}} Step
 * @typedef {{instance: string, what: string, because: Reason?, timeline: Step[], outage_ms: number, planned: boolean,
 *     fenced: {node: string, by: string}?, fence_attempts?: {time_ms: number, text: string}[], condition?: string,
 *     failures?: {node: string, time_ms: number, what: string, text: string, log: string?}[], hint: string?,
 *     nodes: {node: string, role: string, reason: Reason?, hint?: string}[], detail: string?, log?: Log,
 *     retry_ms: number, size_waits: string?, failover?: {text: string}?, copy?: Copy?}} Why
 *
 * @typedef {{name: string, at_ms: number, took_ms?: number}} Phase
 * @typedef {{index: number, time_ms: number, kind: string, instance: string?, node: string?, from: string?,
 *     text: string, reason: Reason?, choice: Reason?, by?: string, planned?: boolean, outage_ms?: number,
 *     blocked_ms?: number,
 *     phases?: Phase[], how?: string, version?: Version,
 *     promotion?: {planned: boolean, replaces: string?, from?: string?, node?: string?},
 *     member?: string, replica?: boolean, generation?: number}} Entry
 * @typedef {{cluster: string, kept: number, ever: number, records: Entry[], before?: number?,
 *     complete_since_ms?: number}} History
 *
 * @typedef {{version: number, time_ms: number, what: string, node: string?, who: string?, source: string?,
 *     changes: string[]?}} Version
 * @typedef {{version: number, oldest: number, versions: Version[]}} Versions
 * @typedef {{text: string, version: number, present: number, hidden?: boolean, masked?: string?,
 *     manual?: {text: string, masked: string?}}} Export
 *
 * @typedef {{losses: number, carried: number, slowly: number}} Tally
 * @typedef {{holds: boolean, required: number, normal: boolean, text: string, node: Tally, site: Tally, pair: Tally,
 *     unknown_demands: number, unknown_capacities: number}} Verdict
 * @typedef {{kind: string, name: string, lost: string[], carried: boolean, slowly: boolean, quorum: boolean,
 *     moves?: {instance: string, from: string?, to: string}[], left_out: {instance: string, text: string}[],
 *     utilisation?: Record<string, Record<string, number?>>, recovery_ms: number?}} Loss
 * @typedef {{verdict: Verdict, survives_one_failure: boolean?, votes: number, votes_needed: number, losses: Loss[],
 *     nodes: {name: string, in_service: boolean}[], heal?: {goal: string, changes: {text: string}[]}?}} Plan
 *
 * @typedef {{checked: boolean, effect?: string?, before?: Verdict?, after?: Verdict, worse?: Loss[]}} Admission
 * @typedef {{admission?: Admission, notes?: string, changes?: string[], warnings?: Warning[],
 *     text?: string, lose?: string?, caveats?: Reason[],
 *     clients: {instance: string, what: string, outage_ms: number?, text: string}[]}} Preview
 */

export {};
