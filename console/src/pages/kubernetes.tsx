/**
 * The Kubernetes page: platform health, and whether Kubernetes and Keelson agree on the volumes.
 */
import type { BundleComponent, ComponentState, Violation } from '@keelson/shared/model'
import { listBundleComponents, verifyCluster } from '@keelson/shared/web'
import { CopyCommand, QueryView, Section, State, Subject, Table } from '../components/index.ts'
import { mapQueryResult, useQuery } from '../data/index.ts'
import { countWithNoun } from '../format.ts'
import type { StatusLabel } from '../status-labels.ts'

/** What the Kubernetes layer reports when one side has what the other lacks. */
const DISAGREEMENT = 'kubernetes-agrees'
const STATES: Readonly<Record<ComponentState, StatusLabel>> = {
  Ready: ['ok', 'Ready'],
  Suspended: ['hold', 'Suspended'],
  Waiting: ['hold', 'Waiting'],
  Starting: ['work', 'Starting'],
  Failed: ['bad', 'Failed'],
}

export function Kubernetes() {
  const components = mapQueryResult(
    useQuery(listBundleComponents, {}, { everyMs: 10_000 }),
    ({ components }) => components,
  )

  // It reads the whole store.
  const disagreements = mapQueryResult(
    useQuery(verifyCluster, {}, { everyMs: 60_000 }),
    ({ violations }) => violations.filter(({ rule }) => rule === DISAGREEMENT),
  )

  const hasComponentStatus = components.value !== undefined && components.error === undefined
  return (
    <div class="page">
      <header class="verdict">
        <CopyCommand command="keelson bundle status" />
        <h1 class="said">
          {components.value
            ? saidOf(components.value)
            : components.error
              ? 'The Kubernetes layer is not connected.'
              : '…'}{' '}
          {hasComponentStatus && disagreements.value && agreementOf(disagreements.value)}
        </h1>
        {components.value && components.error && (
          <State tone="warn">Showing stale data: {components.error.message}</State>
        )}
      </header>
      <div class="grid">
        <Section title="Components" note={components.value?.length}>
          <QueryView of={components}>{(all) => <Components of={all} />}</QueryView>
        </Section>
      </div>
      <div class="grid grow">
        <Section
          title="Where Keelson and Kubernetes disagree"
          note={hasComponentStatus ? disagreements.value?.length : undefined}
          aside={<CopyCommand command="keelson cluster verify" look="small" />}
        >
          <QueryView of={disagreements} computes>
            {(all) => <Disagreements of={all} isConnected={hasComponentStatus} />}
          </QueryView>
        </Section>
      </div>
    </div>
  )
}

function saidOf(components: readonly BundleComponent[]): string {
  if (components.length === 0) return 'No bundle is installed.'

  const failing = components.filter(({ state }) => state === 'Failed')
  const ready = components.filter(({ state }) => state === 'Ready').length
  const waiting = components.filter(({ state }) => state === 'Waiting').length
  if (failing.length > 0) {
    const names = failing.map(({ name }) => name).join(', ')
    return `${names} failed${waiting > 0 ? `, blocking ${waiting} more` : ''}.`
  }

  if (ready === components.length) return `All ${countWithNoun(ready, 'component')} are ready.`
  return `${ready} of ${countWithNoun(components.length, 'component')} are ready.`
}

const agreementOf = ({ length }: readonly Violation[]) =>
  length === 0
    ? 'Keelson and Kubernetes list the same volumes.'
    : `${countWithNoun(length, 'volume')} ${length === 1 ? 'is' : 'are'} missing from either Keelson or Kubernetes.`

function Components({ of }: { readonly of: readonly BundleComponent[] }) {
  if (of.length === 0) {
    return (
      <p class="dim">
        Bundles install networking, operators and monitoring. <code>keelson bundle list</code> shows
        the available ones. <CopyCommand command="keelson bundle list" look="icon" />
      </p>
    )
  }

  return (
    <Table
      caption="Bundle components"
      columns={[
        [
          'State',
          ({ state }) => {
            const [tone, word] = STATES[state]
            return <State tone={tone}>{word}</State>
          },
        ],
        ['Component', ({ name }) => name, 'strong'],
        ['Version', ({ version }) => version || '–'],
        ['Namespace', ({ namespace }) => namespace, 'dim'],
        ['Reason', ({ message }) => message, 'says'],
      ]}
      rows={of}
    />
  )
}

function Disagreements({
  isConnected,
  of,
}: {
  readonly of: readonly Violation[]
  readonly isConnected: boolean
}) {
  if (of.length === 0) {
    return (
      <p class="dim">
        {isConnected ? 'Nowhere.' : 'Volumes are not being compared with Kubernetes at present.'}
      </p>
    )
  }

  return (
    <Table
      caption="Volumes missing from Keelson or Kubernetes"
      columns={[
        ['Resource', ({ subject }) => <Subject of={subject} />],
        ['Problem', ({ message }) => message, 'says'],
      ]}
      rows={of}
    />
  )
}
