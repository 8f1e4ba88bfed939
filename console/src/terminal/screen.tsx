/** A VM's screenshot, with the controls that open its consoles. */
import type { VirtualMachine } from '@keelson/shared/model'
import { captureScreen } from '@keelson/shared/web'
import { useState } from 'preact/hooks'
import { Section } from '../components/index.ts'
import { useIdentity, useQuery, whyForbidden } from '../data/index.ts'
import { DisplayDialog } from './display.tsx'
import { TerminalDialog } from './terminal.tsx'

type View = 'serial' | 'display'

const RUNNING: ReadonlySet<string> = new Set(['Starting', 'Running', 'Migrating', 'Stopping'])
const REFRESHED_MS = 5_000

/** Shown to users with console access while the VM runs. */
export function Screen({ of: { meta, status } }: { readonly of: VirtualMachine }) {
  const { name } = meta
  const [view, setView] = useState<View>()
  const close = () => setView(undefined)
  const who = useIdentity().value
  const mayUse = who !== undefined && whyForbidden(who, 'OpenConsole') === undefined
  const isThere = RUNNING.has(status.phase) && status.engine?.name === 'libvirt'
  return (
    <>
      {mayUse && isThere && <Picture name={name} onOpen={setView} />}
      {/* It stays when the machine stops, and says so. */}
      {view === 'serial' && <TerminalDialog name={name} onClose={close} />}
      {view === 'display' && <DisplayDialog name={name} onClose={close} />}
    </>
  )
}

function Picture({
  name,
  onOpen,
}: {
  readonly name: string
  readonly onOpen: (view: View) => void
}) {
  const question = { virtualMachine: name }
  const { error, value } = useQuery(captureScreen, question, {
    everyMs: REFRESHED_MS,
    isLater: true,
  })

  return (
    <Section
      title="Screen"
      kind="screen"
      aside={
        <span class="views">
          <button type="button" class="button small" onClick={() => onOpen('display')}>
            Open display
          </button>
          <button type="button" class="button small" onClick={() => onOpen('serial')}>
            Open console
          </button>
        </span>
      }
    >
      {value && !error && (
        <img src={`data:image/png;base64,${value.png}`} alt={`Screenshot of ${name}`} />
      )}
      {error && <p class="dim">{error.message}</p>}
    </Section>
  )
}
