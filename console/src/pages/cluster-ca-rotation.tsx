/** Defines the dialog that starts a CA rotation, once its key for the state archive is saved. */
import { rotateCa } from '@keelson/shared/web'
import type { JSX } from 'preact'
import type { Action, Managed } from '../actions/index.ts'
import { useStatus } from '../data/index.ts'
import { randomKey } from '../forms/index.ts'

/** The action for one rotation, with a secret of its own. */
export function createRotation(): Action<Managed> {
  const secret = randomKey()
  return {
    title: 'Rotate CA',
    done: 'started',
    method: 'RotateCa',
    fieldsOf: () => [
      { name: 'isKeySaved', label: 'Key saved outside the cluster', kind: 'flag', required: true },
    ],
    note: () => <ArchiveKey secret={secret} />,
    async run(_, __, { send }) {
      await send(rotateCa, { archiveSecret: secret })
      return 'Nodes move to a new CA. Clients keep working until you retire the old one.'
    },
  }
}

function ArchiveKey({ secret }: { readonly secret: string }): JSX.Element | null {
  const clusterId = useStatus().value?.clusterId
  if (!clusterId) return null

  const key = `keelson-archive-key-1:${clusterId}:${secret}`
  return (
    <>
      <code class="note one-time-secret">{key}</code>
      <p>
        <a
          class="button small"
          href={`data:text/plain,${key}%0A`}
          download={`archive-${clusterId}.key`}
        >
          Download the key
        </a>{' '}
        The state archive gets this key. If the store is lost, earlier keys and backups cannot roll
        it forward.
      </p>
    </>
  )
}
