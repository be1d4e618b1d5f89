//! The differences between machine revisions.
//!
//! Almost any change to the simulation alters digests, so a saved run replays with the revision
//! that it was recorded with. This is the only place that says what a revision number means. To
//! change the simulation, add a field here and enable it from the next
//! [`REVISION`](crate::wire::REVISION).

/// The features of a simulated machine. The latest revision enables all of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Behavior {
    /// Programs can list network interfaces through netlink, `ioctl` and `/proc/net/dev`.
    pub has_network_interfaces: bool,
    /// The TCP keepalive and timeout options are validated, have defaults and take effect.
    pub has_tcp_timers: bool,
    /// An accepted socket inherits its listener's options.
    pub inherits_socket_options: bool,
    /// Sockets with `SO_REUSEPORT` can bind to the same port.
    pub shares_ports: bool,
    /// Loopback traffic arrives before the next system call instead of at the end of the turn.
    pub delivers_loopback_immediately: bool,
    /// A thread is delayed if it retries a failing connection in a tight loop.
    pub paces_failed_connections: bool,
    /// A socket can connect again after a failed attempt.
    pub reuses_failed_sockets: bool,
    /// A blocking `connect` respects `SO_SNDTIMEO`.
    pub times_out_connect: bool,
    /// Programs can send DNS queries, so that a warning can name the unknown host.
    pub accepts_dns_queries: bool,
    /// Files have separate access, modification and change times, which programs can set.
    pub tracks_file_times: bool,
    /// `sendfile` is not limited to non-blocking streams.
    pub allows_blocking_sendfile: bool,
    /// `msync` syncs the files in its address range instead of the whole disk.
    pub syncs_only_mapped_files: bool,
    /// Signals such as `SIGSTOP` and `SIGCONT` stop and resume processes.
    pub has_job_control: bool,
    /// A connection to another machine times out if its data is not acknowledged.
    pub tracks_tcp_acks: bool,
    /// After the ephemeral ports wrap around, new connections skip those still in use.
    pub skips_ports_in_use: bool,
    /// Unchanged files keep their times when the wall clock jumps.
    pub pins_initial_file_time: bool,
    /// The supervisor handles `stat` itself where it can, without resuming the thread.
    pub stats_in_supervisor: bool,
    /// After a signal to one process, only that process is checked for its effects.
    pub checks_only_signal_target: bool,
    /// A preset's disk is initialized on a separate machine and cached.
    pub caches_preset_disks: bool,
    /// Python bytecode is cached between runs.
    pub caches_bytecode: bool,
    /// IPv6 sockets can use the wildcard, loopback and IPv4-mapped addresses.
    pub has_ipv6_sockets: bool,
    /// The supervisor emulates UDP sockets, and responds to DNS queries for simulated hostnames.
    pub has_name_server: bool,
    /// The warm-up that compiles the bytecode runs on new machines, so it can be cached separately.
    pub warms_up_separately: bool,
    /// A power cut loses unsynced writes through `mmap`.
    pub loses_mapped_writes: bool,
    /// A power cut also removes the directories in `/dev/shm`.
    pub clears_shared_directories: bool,
    /// A power cut reports the files that it cannot affect.
    pub reports_power_cut_limits: bool,
    /// Files keep their holes when they are copied to the disk, or restored after a power cut.
    pub keeps_files_sparse: bool,
    /// `splice` fails with `EINVAL` instead of `ENOSYS`.
    pub lets_splice_fall_back: bool,
    /// A sleep of a few dozen microseconds lasts until the next tick of a 100 Hz timer.
    pub lengthens_brief_sleeps: bool,
    /// The setup gets other random numbers than any run.
    pub seeds_setup_separately: bool,
    /// The CPUs, kernel, limits, inode numbers and directory order are the same on every computer.
    pub hides_host: bool,
    /// Real-time signals are delivered instead of dropped.
    pub has_real_time_signals: bool,
    /// Each thread has user IDs of its own. Only the launcher of a container sets this.
    pub pretends_users: bool,
}

impl Behavior {
    /// Returns the behavior of machines with the given revision.
    pub const fn of(revision: u32) -> Self {
        Self {
            has_network_interfaces: revision >= 1,
            has_tcp_timers: revision >= 1,
            inherits_socket_options: revision >= 1,
            shares_ports: revision >= 1,
            delivers_loopback_immediately: revision >= 1,
            paces_failed_connections: revision >= 1,
            reuses_failed_sockets: revision >= 1,
            times_out_connect: revision >= 1,
            accepts_dns_queries: revision >= 1,
            tracks_file_times: revision >= 1,
            allows_blocking_sendfile: revision >= 1,
            syncs_only_mapped_files: revision >= 1,
            has_job_control: revision >= 1,
            tracks_tcp_acks: revision >= 2,
            skips_ports_in_use: revision >= 2,
            pins_initial_file_time: revision >= 2,
            stats_in_supervisor: revision >= 2,
            checks_only_signal_target: revision >= 2,
            caches_preset_disks: revision >= 2,
            caches_bytecode: revision >= 2,
            has_ipv6_sockets: revision >= 3,
            has_name_server: revision >= 3,
            warms_up_separately: revision >= 3,
            loses_mapped_writes: revision >= 4,
            clears_shared_directories: revision >= 4,
            reports_power_cut_limits: revision >= 4,
            keeps_files_sparse: revision >= 4,
            lets_splice_fall_back: revision >= 4,
            lengthens_brief_sleeps: revision >= 5,
            seeds_setup_separately: revision >= 5,
            hides_host: revision >= 5,
            has_real_time_signals: revision >= 5,
            pretends_users: false,
        }
    }
}
