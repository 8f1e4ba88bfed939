/** The root component: the layout, with the page that the URL selects. */
import { useEffect, useErrorBoundary, useState } from 'preact/hooks'
import { hasSession, useConnection, useIdentity, useStatus } from '../data/index.ts'
import { PAGES, type Page } from '../pages/index.ts'
import { type HashRoute, useRoute } from '../route.ts'
import { Dock, type Tab } from './dock.tsx'
import { Palette } from './palette.tsx'
import { ShortcutsHelp, useGlobalShortcuts } from './shortcuts.tsx'
import { Sidebar } from './sidebar.tsx'
import { SignIn } from './sign-in.tsx'
import { isCallback } from './single-sign-on.tsx'
import { TopBar } from './top-bar.tsx'

export function Console() {
  const address = useRoute()
  const [first = '', code = ''] = address.path
  if (!hasSession || first === 'sign-in' || isCallback()) {
    return (
      <main class="out">
        <SignIn code={first === 'sign-in' ? code : ''} />
      </main>
    )
  }

  return <SignedIn />
}

function SignedIn() {
  const address = useRoute()
  const { lostAt } = useConnection()
  const who = useIdentity().value
  const status = useStatus().value
  const [above, setAbove] = useState<'palette' | 'keys'>()
  const [tab, setTab] = useState(() => (localStorage.getItem('keelson.dock') ?? '') as Tab)

  const openTab = (next: Tab) => {
    localStorage.setItem('keelson.dock', next)
    setTab(next)
  }

  useGlobalShortcuts({
    find: () => setAbove('palette'),
    help: () => setAbove('keys'),
    dock: () => openTab(tab === '' ? 'tasks' : ''),
  })

  const known = PAGES.find(({ name }) => name === address.path[0])
  const seen = PAGES.filter(({ needs }) => who?.methods.includes(needs))

  // Signing in leads to the overview, which a tenant may not see.
  const page = known && known.name !== 'overview' ? known : seen[0]
  const urgent = (status?.findings ?? []).filter(
    ({ causedBy, urgency }) => urgency === 'Now' && !causedBy,
  ).length

  const title = [address.path[1], page?.title].filter(Boolean).join(' · ')
  useEffect(() => {
    document.title = `${urgent > 0 ? `(${urgent}) ` : ''}${title} · Keelson`
  }, [urgent, title])

  return (
    <>
      <button type="button" class="skip" onClick={skip}>
        Skip to the page
      </button>
      <Sidebar current={page?.within ?? page?.name ?? ''} status={status} who={who} />
      <TopBar onFind={() => setAbove('palette')} who={who} />
      <main
        id="main"
        data-page={page?.name}
        tabIndex={-1}
        class={lostAt === undefined ? '' : 'stale'}
        key={page?.name}
      >
        {who?.readOnlyReason && (
          <p class="note warn" role="status">
            <strong>You can view your resources, but not change them</strong>, because{' '}
            {who.readOnlyReason}
          </p>
        )}
        {page && who && <Guarded key={address.path.join('/')} page={page} {...address} />}
      </main>
      <Dock tab={tab} onTab={openTab} />
      {above === 'palette' && <Palette onClose={() => setAbove(undefined)} />}
      {above === 'keys' && <ShortcutsHelp onClose={() => setAbove(undefined)} />}
    </>
  )
}

/** A page that fails says so, and the others go on. */
function Guarded({ page: { title, view: View }, ...address }: HashRoute & { readonly page: Page }) {
  const [error, again] = useErrorBoundary()
  if (!error) return <View {...address} />
  return (
    <div class="page">
      <div class="refusal" role="alert">
        <p>
          The {title} page failed to render: {String(error)}
        </p>
        <button type="button" class="button small" onClick={again}>
          Try again
        </button>
      </div>
    </div>
  )
}

function skip(): void {
  document.querySelector<HTMLElement>('#main')?.focus()
}
