/** `keelson backup file`: list and download single files of a backup. */
import { posix } from 'node:path'
import {
  type BackupFile,
  type BackupFilesystem,
  BackupFileType,
  BackupServiceService,
  type BrowseBackupRequest,
  BrowseBackupResponse,
  OperationPhase,
  OperationServiceService,
} from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { sleep } from '@keelson/shared/runtime'
import { saveDownload } from '../../files/index.ts'
import { type Column, createTable, size } from '../../output/index.ts'
import {
  argument,
  defineGroup,
  defineVerb,
  optionalArgument,
  type Session,
  streamEnd,
  text,
  toggle,
  type VerbGroup,
} from '../../verb/index.ts'
import { downloadView } from '../volume/index.ts'

type Place = Pick<BrowseBackupRequest, 'filesystem' | 'name' | 'path'>

const POLL_MS = 250
/** The node may have to start its VM again first. */
const ANSWER_MS = 150_000

const backup = argument('name of the backup', 'backup')
const filesystem = text('name', "file system to read, instead of the guest's own tree")

const TYPE_LETTERS: Partial<Record<BackupFileType, string>> = {
  [BackupFileType.BACKUP_FILE_TYPE_FILE]: '-',
  [BackupFileType.BACKUP_FILE_TYPE_DIRECTORY]: 'd',
  [BackupFileType.BACKUP_FILE_TYPE_LINK]: 'l',
}

const isFile = ({ type }: BackupFile): boolean => type === BackupFileType.BACKUP_FILE_TYPE_FILE

function modeOf({ mode, type }: BackupFile): string {
  const bits = [...'rwxrwxrwx'].map((letter, index) => (mode & (0o400 >> index) ? letter : '-'))
  return `${TYPE_LETTERS[type] ?? '?'}${bits.join('')}`
}

const FILE_COLUMNS: readonly Column<BackupFile>[] = [
  { title: 'MODE', cell: modeOf },
  { title: 'OWNER', cell: ({ ownerGid, ownerUid }) => `${ownerUid}:${ownerGid}` },
  { title: 'SIZE', cell: (file) => (isFile(file) ? size(file.sizeBytes) : '') },
  {
    title: 'MODIFIED',
    cell: ({ modifiedAt }) => modifiedAt?.toISOString().replace('.000', '') ?? '',
  },
  {
    title: 'NAME',
    cell: ({ linkTarget, name }) => (linkTarget ? `${name} -> ${linkTarget}` : name),
  },
]

const FILESYSTEM_COLUMNS: readonly Column<BackupFilesystem>[] = [
  { title: 'FILESYSTEM', cell: ({ name }) => name },
  { title: 'TYPE', cell: ({ isReadable, type }) => (isReadable ? type : `${type} (unreadable)`) },
  { title: 'MOUNTED-AT', cell: ({ mountPoint }) => mountPoint },
]

const list = defineVerb({
  name: 'list',
  summary: "list a directory in a backup, or the backup's file systems",
  description:
    'A node opens the backup in a throwaway VM, and keeps it open until it has been idle for ten ' +
    "minutes. Paths are the guest's own. In names, \\xNN stands for a byte that is not printable.",
  args: { backup, path: optionalArgument('directory or file (default: list the file systems)') },
  flags: { filesystem },
  examples: [
    'backup file list web-monday',
    'backup file list web-monday /etc/nginx',
    'backup file list web-monday / --filesystem data:1',
  ],
  async run({ args, flags, session }) {
    const place = { name: args.backup, filesystem: flags.filesystem ?? '', path: args.path ?? '/' }
    const first = await browse(session, place)
    const files = [...first.files]
    const showsFiles = args.path !== undefined || flags.filesystem !== undefined
    if (showsFiles && first.needsFilesystem) throw hasToChoose(first)

    for (let page = first; showsFiles && page.nextPageToken !== '';) {
      session.progress.show(`backup/${place.name}: ${files.length} entries`)
      page = await browse(session, place, page.nextPageToken)
      files.push(...page.files)
    }

    const { headers, paint } = session
    const table = <T>(columns: readonly Column<T>[], rows: readonly T[]): string =>
      createTable(columns, { wide: false, headers, paint }).rows(rows)

    await session.print({
      json: BrowseBackupResponse.toJSON({
        ...first,
        files: showsFiles ? files : [],
        nextPageToken: '',
      }),
      names: (showsFiles ? files : first.filesystems).map(({ name }) => name),
      human: () =>
        showsFiles ? table(FILE_COLUMNS, files) : table(FILESYSTEM_COLUMNS, first.filesystems),
    })
  },
})

const get = defineVerb({
  name: 'get',
  summary: 'download a file from a backup, or a directory as a tar archive',
  description:
    'Only the data of that path is read from the target. The file appears when it is complete, ' +
    'and an archive is never unpacked.',
  args: { backup, path: argument('file or directory in the guest') },
  flags: {
    filesystem,
    outputFile: text(
      'file',
      "file to write (default: the path's last part, with .tar for a directory)",
      {
        complete: 'file',
      },
    ),
    force: toggle('overwrite an existing file'),
  },
  examples: [
    'backup file get web-monday /etc/nginx/nginx.conf',
    'backup file get web-monday /var/www --output-file www.tar',
  ],
  async run({ args, flags, session }) {
    const place = { name: args.backup, filesystem: flags.filesystem ?? '', path: args.path }

    // Hardly a name follows the byte 0xff, so this opens the backup without listing a directory.
    const opened = await browse(session, place, '\\xff')
    if (opened.needsFilesystem) throw hasToChoose(opened)

    // The name comes from the user's path, because the guest chooses where a link leads.
    const base = posix.basename(posix.resolve('/', args.path)) || 'root'
    const name = flags.outputFile ?? (opened.isDirectory ? `${base}.tar` : base)

    const target = { directory: session.terminal.directory, name, force: flags.force }
    await session.print(downloadView(name, await saveDownload(target, download(session, place))))
  },
})

/** `backup file`. */
export const file: VerbGroup = defineGroup('file', 'list and download single files of a backup', [
  list,
  get,
])

function hasToChoose({ filesystems }: BrowseBackupResponse): KeelsonError {
  const names = filesystems.filter(({ isReadable }) => isReadable).map(({ name }) => name)
  return new KeelsonError('INVALID_ARGUMENT', 'the backup has several file systems', {
    details: [`choose one with --filesystem: ${names.join(', ')}`],
  })
}

/** Lists one page, after waiting for the backup to open. */
async function browse(
  session: Session,
  place: Place,
  pageToken = '',
): Promise<BrowseBackupResponse> {
  const client = await session.client()
  for (;;) {
    const page = await client.call(
      BackupServiceService.browseBackup,
      { ...place, pageToken },
      ANSWER_MS,
    )
    if (page.isOpen) return page

    await untilOpen(session, place.name, page.operation)
  }
}

/** Follows the operation, because each call of BrowseBackup is an entry in the audit log. */
async function untilOpen(session: Session, backupName: string, name: string): Promise<void> {
  const client = await session.client()
  const { clock, signal } = session.terminal
  const end = AbortSignal.any([signal, streamEnd(session)])
  for (;;) {
    await sleep(clock, POLL_MS, end)

    const { operation } = await client.call(OperationServiceService.getOperation, { name })
    if (operation?.phase !== OperationPhase.OPERATION_PHASE_RUNNING) {
      throw new KeelsonError(
        'FAILED_PRECONDITION',
        `cannot open backup "${backupName}": ${operation?.message}`,
      )
    }

    session.progress.show(`backup/${backupName}: ${operation.message}`)
    if (operation.message === 'open') return
  }
}

async function* download(session: Session, place: Place): AsyncGenerator<Uint8Array> {
  const client = await session.client()
  let receivedBytes = 0n
  let total = ''
  const stream = client.stream(BackupServiceService.downloadBackupFile, place, streamEnd(session))
  for await (const { data, file: described, isComplete } of stream) {
    if (isComplete) return
    if (described && isFile(described)) total = ` of ${size(described.sizeBytes)}`

    yield data
    receivedBytes += BigInt(data.length)
    session.progress.show(`backup/${place.name}: ${size(receivedBytes)}${total} received`)
  }

  throw new KeelsonError('ABORTED', 'the download ended early; try again')
}
