/** Only the worker's allocator is tuned: the programs under test use memory as in production. */
delete process.env.GLIBC_TUNABLES
