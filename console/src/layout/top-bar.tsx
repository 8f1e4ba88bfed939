/** The top bar: search, data freshness and the signed-in user. */
import { type GetIdentityResponse, serverNow } from '@keelson/shared/web'
import { useEffect } from 'preact/hooks'
import { State } from '../components/index.ts'
import { endSession, useConnection } from '../data/index.ts'
import { clock, duration } from '../format.ts'
import { useRedraw } from '../redraw.ts'
import { switchTheme } from './theme.ts'

export function TopBar({
  onFind,
  who,
}: {
  readonly onFind: () => void
  readonly who: GetIdentityResponse | undefined
}) {
  const redraw = useRedraw()
  const { lostAt } = useConnection()
  useEffect(() => {
    const timer = setInterval(redraw, 1_000)
    return () => clearInterval(timer)
  }, [redraw])

  const now = serverNow()
  return (
    <header id="top">
      <button type="button" class="find" onClick={onFind} aria-keyshortcuts="Control+K">
        Search<kbd>Ctrl K</kbd>
      </button>
      <div class="right">
        {lostAt === undefined ? (
          <span class="time">{clock(now)} UTC</span>
        ) : (
          <span role="status">
            <State tone="warn">
              No connection for {duration(now - lostAt)}. Showing stale data while reconnecting
            </State>
          </span>
        )}
        {who && (
          <span class="user" title={who.role}>
            {who.user}
            {who.tenant !== undefined && ` of ${who.tenant}`}
          </span>
        )}
        <button type="button" class="button small" onClick={endSession}>
          Sign out
        </button>
        <button
          type="button"
          class="icon-button"
          onClick={switchTheme}
          aria-label="Light or dark"
          title="Light or dark"
        >
          <svg viewBox="0 0 16 16" aria-hidden="true">
            <circle cx="8" cy="8" r="5.5" />
            <path d="M8 2.5a5.5 5.5 0 0 1 0 11z" />
          </svg>
        </button>
      </div>
    </header>
  )
}
