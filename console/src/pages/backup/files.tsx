/** The dialog that lists and downloads the files of a backup. */
import type { Backup } from '@keelson/shared/model'
import {
  type BrowseBackupResponse,
  browseBackup,
  callApi,
  downloadBackupFile,
  follow,
  getOperation,
} from '@keelson/shared/web'
import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { cli } from '../../commands/index.ts'
import { type Column, CopyCommand, Dialog, saveFile, Table } from '../../components/index.ts'
import { useIdentity } from '../../data/index.ts'
import { bytes, formatDateTime } from '../../format.ts'

type Entry = BrowseBackupResponse['files'][number]

/** What the requests for one directory have in common. */
interface Place {
  readonly name: string
  readonly expectedUid: string
  readonly filesystem: string
  readonly path: string
}

interface Listing {
  readonly page?: BrowseBackupResponse
  readonly files: readonly Entry[]
  readonly problem?: string
  readonly isLoading: boolean
}

const POLL_MS = 500

/** Offered to those who may restore the backup. */
export function BrowseButton({ of: backup }: { readonly of: Backup }): JSX.Element | null {
  const [isOpen, setOpen] = useState(false)
  const isAllowed = useIdentity().value?.methods.includes('BrowseBackup')
  if (!isAllowed || backup.status.phase !== 'Ready' || backup.status.disks.length === 0) return null

  return (
    <>
      <button type="button" class="button small" onClick={() => setOpen(true)}>
        Browse files
      </button>
      {isOpen && <FileBrowser of={backup} onClose={() => setOpen(false)} />}
    </>
  )
}

function FileBrowser(props: { readonly of: Backup; readonly onClose: () => void }): JSX.Element {
  const [{ name, uid }] = useState(props.of.meta)
  const [filesystem, setFilesystem] = useState('')
  const [parts, setParts] = useState<readonly string[]>([])
  const place = { name, expectedUid: uid, filesystem, path: `/${parts.join('/')}` }
  const { listing, loadMore } = useListing(place)
  const { download, status } = useDownloads(place)
  const { files, isLoading, page, problem } = listing

  const columns: readonly Column<Entry>[] = [
    ['Name', (file) => <EntryName of={file} onEnter={() => setParts([...parts, file.name])} />],
    ['Size', ({ sizeBytes, type }) => (type === 'File' ? bytes(sizeBytes) : ''), 'num'],
    ['Modified (UTC)', ({ modifiedAt }) => formatDateTime(modifiedAt), 'nowrap'],
    [
      '',
      (file) =>
        file.type !== 'Other' && (
          <button
            type="button"
            class="button small"
            aria-label={`Download ${file.name}`}
            onClick={() => download(page?.isDirectory ? [...parts, file.name] : parts)}
          >
            Download
          </button>
        ),
      'row-actions',
    ],
  ]

  return (
    <Dialog
      kind="deed wide-form file-browser"
      label={`Files of ${name}`}
      onClose={props.onClose}
      stays
    >
      <h2>Files of {name}</h2>
      <nav aria-label="Path">
        <select
          aria-label="File system"
          value={filesystem}
          onChange={(event) => {
            setFilesystem(event.currentTarget.value)
            setParts([])
          }}
        >
          <option value="">As the guest has them</option>
          {page?.filesystems.map((one) => (
            <option key={one.name} value={one.name}>
              {one.name} ({one.type})
            </option>
          ))}
        </select>
        {['/', ...parts].map((part, depth) => (
          <button
            key={parts.slice(0, depth).join('/')}
            type="button"
            class="button small"
            onClick={() => setParts(parts.slice(0, depth))}
          >
            {part}
          </button>
        ))}
      </nav>
      {problem && (
        <p class="refusal" role="alert">
          {problem}
        </p>
      )}
      {page?.needsFilesystem && (
        <p class="note">The backup has several file systems. Choose one.</p>
      )}
      {files.length > 0 && (
        <Table caption={`Files in ${place.path}`} columns={columns} rows={files} />
      )}
      {files.length === 0 && page?.isDirectory && !isLoading && !problem && (
        <p class="dim">Empty.</p>
      )}
      {isLoading && <p class="wait">{page ? 'Reading…' : 'Starting a VM to read the backup…'}</p>}
      <p class="dim" aria-live="polite">
        {status}
      </p>
      <footer>
        {page?.nextPageToken && !isLoading && (
          <button type="button" class="button" onClick={loadMore}>
            Show more
          </button>
        )}
        <button type="button" class="button" onClick={props.onClose}>
          Close
        </button>
        <CopyCommand
          command={cli('backup file list', [name, place.path], { filesystem })}
          look="small"
        />
      </footer>
    </Dialog>
  )
}

function EntryName(props: { readonly of: Entry; readonly onEnter: () => void }): JSX.Element {
  const { linkTarget, name, type } = props.of
  if (type !== 'Directory' && type !== 'Link') return <>{name}</>

  return (
    <button type="button" class="entry" onClick={props.onEnter}>
      {type === 'Link' ? `${name} → ${linkTarget}` : `${name}/`}
    </button>
  )
}

function messageOf(error: unknown): string {
  const { lines = [], message } = error as Error & { readonly lines?: readonly string[] }
  return [message, ...lines].join('; ')
}

/** Lists one page, after waiting for the backup to open. */
async function browse(
  place: Place,
  pageToken: string,
  signal: AbortSignal,
): Promise<BrowseBackupResponse> {
  for (;;) {
    const page = await callApi(browseBackup, { ...place, pageToken }, signal)
    if (page.isOpen) return page

    // Each call of BrowseBackup is an entry in the audit log, so the operation is followed instead.
    for (let message = ''; message !== 'open';) {
      await new Promise((resolve) => setTimeout(resolve, POLL_MS))

      const { operation } = await callApi(getOperation, { name: page.operation }, signal)
      if (operation?.phase !== 'Running') throw new Error(operation?.message)

      message = operation.message
    }
  }
}

function useListing(place: Place): { readonly listing: Listing; readonly loadMore: () => void } {
  const [listing, setListing] = useState<Listing>({ files: [], isLoading: true })
  const { expectedUid, filesystem, name, path } = place
  const [next, setNext] = useState({ filesystem, path, token: '' })
  const token = next.filesystem === filesystem && next.path === path ? next.token : ''

  useEffect(() => {
    const abort = new AbortController()

    const update = (change: (before: Listing) => Listing): void => {
      if (!abort.signal.aborted) setListing(change)
    }

    if (token === '') setNext({ filesystem, path, token })

    update(({ files, page }) => ({
      ...(page && { page }),
      files: token ? files : [],
      isLoading: true,
    }))
    browse({ name, expectedUid, filesystem, path }, token, abort.signal).then(
      (page) =>
        update(({ files }) => ({ page, files: [...files, ...page.files], isLoading: false })),
      (error) => update((before) => ({ ...before, problem: messageOf(error), isLoading: false })),
    )

    return () => abort.abort()
  }, [name, expectedUid, filesystem, path, token])

  const loadMore = (): void =>
    setNext({ filesystem, path, token: listing.page?.nextPageToken ?? '' })

  return { listing, loadMore }
}

function useDownloads(directory: Place): {
  readonly status: string
  readonly download: (parts: readonly string[]) => void
} {
  const [status, setStatus] = useState('')
  const [abort] = useState(() => new AbortController())
  useEffect(() => () => abort.abort(), [abort])

  async function receive(parts: readonly string[]): Promise<void> {
    const place = { ...directory, path: `/${parts.join('/')}` }
    let name = parts.at(-1) ?? 'root'
    setStatus(`Downloading ${name}…`)
    await browse(place, '\\xff', abort.signal)

    // The browser keeps large blobs on its disk.
    const blobs: Blob[] = []
    let receivedBytes = 0
    for await (const chunk of follow(downloadBackupFile, place, abort.signal, () => undefined)) {
      if (chunk.file?.type === 'Directory') name += '.tar'

      if (chunk.isComplete) {
        saveFile(name, blobs)
        return setStatus(`Downloaded ${name}, ${bytes(receivedBytes)}.`)
      }

      blobs.push(new Blob([Uint8Array.from(atob(chunk.data), (char) => char.charCodeAt(0))]))
      receivedBytes += blobs.at(-1)!.size
      setStatus(`Downloading ${name}: ${bytes(receivedBytes)}`)
    }

    throw new Error('the download ended early; try again')
  }

  return {
    status,
    download: (parts) => void receive(parts).catch((error) => setStatus(messageOf(error))),
  }
}
