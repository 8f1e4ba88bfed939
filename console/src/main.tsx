/** Entry point of the web console. */
import { render } from 'preact'
import {
  documentDiscarded,
  followChanges,
  followSession,
  hasSession,
  isBrowserSignedIn,
} from './data/index.ts'
import { Console, Interlude } from './layout/index.ts'

const [root, toasts] = [document.createElement('div'), document.createElement('div')]
root.id = 'console'
toasts.id = 'toast'
toasts.setAttribute('role', 'status')
document.body.append(root, toasts)

documentDiscarded.addEventListener('abort', () => {
  render(<Interlude isSignedIn={isBrowserSignedIn()} />, root)
  document.body.replaceChildren(root)
  document.title = 'Keelson'
})

followSession()
render(<Console />, root)
if (hasSession) void followChanges()
