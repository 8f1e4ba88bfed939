/** Guides through the replacement of a disk, with the same steps as `keelson disk replace`. */
import type { Disk, StoragePool } from '@keelson/shared/model'
import type { ComponentChildren, JSX } from 'preact'
import { type Action, ActionButtons } from '../../actions/index.ts'
import { Section, State } from '../../components/index.ts'
import { countWithNoun } from '../../format.ts'
import { useRedraw } from '../../redraw.ts'
import { routeHref } from '../../route.ts'
import { DELETE_DRAINED_POOL, DRAIN_DISK, diskRow, recreatePoolAction } from './disk-actions.ts'
import {
  nextStep,
  REPLACEMENT_STEPS,
  type Replacement,
  type ReplacementStep,
} from './replacement-progress.ts'

interface Props {
  readonly of: Replacement
  readonly disks: readonly Disk[]
  readonly pools: readonly StoragePool[]
  readonly onClose: () => void
}

/** The node's replacement. The browser stores it for the session, because a swap takes a while. */
export function useReplacement(
  node: string,
): [Replacement | undefined, (next?: Replacement) => void] {
  const redraw = useRedraw()
  const key = `keelson.replacement.${node}`
  const stored = localStorage.getItem(key)

  function store(next?: Replacement): void {
    if (next) localStorage.setItem(key, JSON.stringify(next))
    else localStorage.removeItem(key)

    redraw()
  }

  return [stored ? JSON.parse(stored) : undefined, store]
}

/** Once the pool is deleted, only the guide has its settings. */
function abandonAction({ pool }: Replacement, forget: () => void): Action<StoragePool> {
  return {
    title: 'Abandon',
    target: 'the replacement',
    done: 'abandoned',
    method: 'CreateStoragePool',
    isDestructive: true,
    async run(_row, _values, { dryRun }) {
      if (!dryRun) forget()

      return `the settings of the deleted pool ${pool.meta.name} are forgotten, so you have to enter them again`
    },
  }
}

export function ReplacementGuide({ disks, of: old, onClose, pools }: Props): JSX.Element {
  const { disk, pool } = old
  const { node } = pool.spec
  const due = nextStep(old, disks, pools)
  const current = pools.find(({ meta }) => meta.name === pool.meta.name)
  const blockers = disks.find((one) => one.disk.uid === disk.uid)?.pullBlockers ?? []

  return (
    <Section
      title={`Replace ${disk.kernelName}`}
      kind="first-steps replacement"
      aside={
        due === 'Swap' || due === 'Recreate' ? (
          <ActionButtons actions={[abandonAction(old, onClose)]} rows={[pool]} noun="pool" small />
        ) : (
          <button type="button" class="button small" onClick={onClose}>
            {due === 'Done' ? 'Close' : 'Abandon'}
          </button>
        )
      }
    >
      <ol>
        <Step of="Drain" due={due} title="Move the data off">
          <p>
            Pool {pool.meta.name} has {countWithNoun(current?.status.replicaCount ?? 0, 'replica')}.
          </p>
          <ActionButtons actions={[DRAIN_DISK]} rows={[diskRow({ disk, node })]} noun="disk" />
        </Step>
        <Step of="Delete" due={due} title="Delete the pool">
          <p>This browser keeps its settings for the last step, until your session ends.</p>
          <ActionButtons actions={[DELETE_DRAINED_POOL]} rows={[pool]} noun="pool" />
        </Step>
        <Step of="Swap" due={due} title="Swap the disk">
          {blockers.length > 0 ? (
            <p>Do not pull it yet: {blockers.join('; ')}</p>
          ) : (
            <p>
              Pull the disk with the serial number <b>{disk.serial ?? 'unknown'}</b>
              {disk.bay && ` from bay ${disk.bay.slot}`}, and insert the new one.
            </p>
          )}
        </Step>
        <Step of="Recreate" due={due} title="Recreate the pool">
          <p>If the new disk is not empty, select it above and wipe it first.</p>
          <ActionButtons actions={[recreatePoolAction(old)]} rows={[pool]} noun="pool" />
        </Step>
      </ol>
      {due === 'Done' && (
        <p class="after">
          <a href={routeHref('pools', `${node}/${pool.meta.name}`)}>Pool {pool.meta.name}</a> is{' '}
          {current?.status.phase}.
          {pool.spec.encryption && ' It has a new recovery key, which you must save from its page.'}
        </p>
      )}
    </Section>
  )
}

interface StepProps {
  readonly of: ReplacementStep
  readonly due: ReplacementStep
  readonly title: string
  readonly children: ComponentChildren
}

function Step({ children, due, of: step, title }: StepProps): JSX.Element {
  const index = REPLACEMENT_STEPS.indexOf(step)

  return (
    <li aria-current={step === due ? 'step' : undefined}>
      <h3>
        {index + 1}. {title}
      </h3>
      {index < REPLACEMENT_STEPS.indexOf(due) && (
        <p>
          <State tone="ok">Done</State>
        </p>
      )}
      {step === due && children}
    </li>
  )
}
