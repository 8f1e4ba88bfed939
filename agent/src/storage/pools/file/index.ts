/** FILE and FILE_THIN pools: volumes are files of a directory, attached as loop devices. */

export { isEphemeral } from './ephemeral.ts'
export { createFileDriver } from './file-driver.ts'
