/** What a machine shows, and the way to its console. */
import type { VirtualMachine } from '@keelson/shared/model'
import { captureScreen } from '@keelson/shared/web'
import { useState } from 'preact/hooks'
import { useAnswer, useIdentity, whyNot } from '../data/index.ts'
import { Section } from '../parts/index.ts'
import { TerminalDialog } from './terminal.tsx'

const RUNNING: ReadonlySet<string> = new Set(['Starting', 'Running', 'Migrating', 'Stopping'])
const REFRESHED_MS = 5_000

/** For those who may sit down at the machine, while its host runs it. */
export function Screen({ of: { meta, status } }: { readonly of: VirtualMachine }) {
  const { name } = meta
  const [isOpen, setOpen] = useState(false)
  const who = useIdentity().value
  const mayUse = who !== undefined && whyNot(who, 'OpenConsole') === undefined
  const isThere = RUNNING.has(status.phase) && status.engine?.name === 'libvirt'
  return (
    <>
      {mayUse && isThere && <Picture name={name} onOpen={() => setOpen(true)} />}
      {/* It stays when the machine stops, and says so. */}
      {isOpen && <TerminalDialog name={name} onClose={() => setOpen(false)} />}
    </>
  )
}

function Picture({ name, onOpen }: { readonly name: string; readonly onOpen: () => void }) {
  const question = { virtualMachine: name }
  const { error, value } = useAnswer(captureScreen, question, {
    everyMs: REFRESHED_MS,
    isLater: true,
  })
  return (
    <Section
      title="Screen"
      kind="screen"
      aside={
        <button type="button" class="button small" onClick={onOpen}>
          Open console
        </button>
      }
    >
      {value && !error && (
        <img src={`data:image/png;base64,${value.png}`} alt={`Screenshot of ${name}`} />
      )}
      {error && <p class="dim">{error.message}</p>}
    </Section>
  )
}
