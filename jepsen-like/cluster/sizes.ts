/** The storage settings of the members that a run starts. They fit the disks of image-disks.ts. */
const MIB = 1024 * 1024

export const SEGMENT_BYTES = 64 * MIB
export const RETENTION_BYTES = 128 * MIB
/** Only with the workload `purge`. Other runs have no reserve. */
export const RESERVE_BYTES = 64 * MIB
