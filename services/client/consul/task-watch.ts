import { type Failure, Secret } from "#core/base";
import type { ConsulCluster } from "./cluster.ts";
import type { ConsulObserver, ConsulQuery } from "./contract.ts";
import type { Workload } from "./files.ts";

const ANONYMOUS = new Secret("");

export interface ConsulQuestion {
  readonly workload: Workload;
  readonly namespace: string;
  readonly query: ConsulQuery;
  /** Whether a workload without an identity may use the token of the agent, if the operator allows that. */
  readonly mayBorrowToken?: boolean;
}

/** Watches a query for a task, and hides changes of the token from the observer. */
export class TaskWatch implements Disposable {
  readonly #cluster: ConsulCluster;
  readonly #question: ConsulQuestion;
  readonly #observer: ConsulObserver;
  #listening: Disposable | undefined;
  #current: { readonly token: Secret | undefined; readonly watch: Disposable } | undefined;
  #last: { readonly text: string | undefined } | undefined;
  #trouble: Failure | undefined;

  constructor(cluster: ConsulCluster, question: ConsulQuestion, observer: ConsulObserver) {
    this.#cluster = cluster;
    this.#question = question;
    this.#observer = observer;
    this.#listening = cluster.logins.listen(() => this.#follow());
    queueMicrotask(() => this.#listening && this.#follow());
  }

  [Symbol.dispose](): void {
    this.#listening?.[Symbol.dispose]();
    this.#listening = undefined;
    this.#stop();
  }

  #follow(): void {
    const { api, logins, settings, trouble, facts } = this.#cluster;
    const { workload, namespace, query, mayBorrowToken = true } = this.#question;
    const { login, failure } = logins.request(workload);
    if (!api || !login) {
      this.#stop();
      return this.#setTrouble(failure ?? trouble);
    }
    const token = logins.sharedToken(login) ?? (settings.lendsAgentToken && mayBorrowToken ? undefined : ANONYMOUS);
    this.#observer.anonymous?.(token === ANONYMOUS && facts?.hasAcls === true);
    if (this.#current && this.#current.token === token) return;
    this.#stop();
    const observer: ConsulObserver = {
      changed: (answer) => this.#changed(answer),
      degraded: (reason) => {
        if (reason.code === "denied") logins.doubtShared(token);
        this.#setTrouble(reason);
      },
      recovered: () => this.#recover(),
    };
    this.#current = { token, watch: api.watch(query, { token, namespace }, observer, workload.allocId) };
  }

  #stop(): void {
    this.#current?.watch[Symbol.dispose]();
    this.#current = undefined;
  }

  #changed(answer: { readonly text: string | undefined }): void {
    this.#recover();
    if (this.#last && this.#last.text === answer.text) return;
    this.#last = answer;
    this.#observer.changed(answer);
  }

  #setTrouble(reason: Failure | undefined): void {
    if (!reason || reason.message === this.#trouble?.message) return;
    this.#trouble = reason;
    this.#observer.degraded(reason);
  }

  #recover(): void {
    if (!this.#trouble) return;
    this.#trouble = undefined;
    this.#observer.recovered();
  }
}
