/** Measures the commit latency of the store. */
import type { Store } from '../../store/index.ts'
import type { Metric } from './exposition.ts'

const BUCKETS_SECONDS = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5]

/** Times the transactions of any number of stores, one after the other. */
export interface CommitTimes {
  /** The same, with a store whose commits are timed. */
  watch<T extends { readonly store: Store }>(owned: T): T
  metric(): Metric
}

/** Begins to time; `seconds` is a clock that only goes forward. */
export function timeCommits(seconds = () => performance.now() / 1_000): CommitTimes {
  const counts = BUCKETS_SECONDS.map(() => 0)
  let count = 0
  let sum = 0

  function note(took: number): void {
    const bucket = BUCKETS_SECONDS.findIndex((most) => took <= most)
    if (bucket >= 0) counts[bucket]!++

    count++
    sum += took
  }

  return {
    watch(owned) {
      const { store } = owned
      return {
        ...owned,
        store: {
          ...store,
          get revision() {
            return store.revision
          },
          async commit(transaction) {
            const begun = seconds()
            const revision = await store.commit(transaction)
            note(seconds() - begun)
            return revision
          },
        },
      }
    },
    metric() {
      let below = 0
      const buckets = BUCKETS_SECONDS.map((most, index) => {
        below += counts[index]!
        return { suffix: '_bucket', labels: { le: String(most) }, value: below }
      })

      return {
        name: 'keelson_commit_duration_seconds',
        help: 'Commit latency of store transactions.',
        type: 'histogram',
        samples: [
          ...buckets,
          { suffix: '_bucket', labels: { le: '+Inf' }, value: count },
          { suffix: '_sum', value: sum },
          { suffix: '_count', value: count },
        ],
      }
    },
  }
}
