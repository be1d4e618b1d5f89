#!/usr/bin/env escript
%%! +S 1 +sbwt none +sbwtdcpu none +sbwtdio none -env ERL_CRASH_DUMP_SECONDS 0
%% Reads a list of lives, and runs each under a real supervisor, all at the same time. Prints a line
%% of JSON for each: its steps, with the second and the actions that the children have seen.
-module(otp).
-mode(compile).
-export([main/1, init/1, start_child/2, child/3]).

main(_) ->
    logger:set_primary_config(level, none),
    timer:apply_after(120000, erlang, halt, [2]),
    {ok, Lives} = io:read(""),
    Zero = second() + 1,
    Runs = [spawn_monitor(fun() -> exit({steps, live(Life, Zero)}) end) || Life <- Lives],
    [begin {steps, Steps} = ended(Run), io:format("~0p~n", [Steps]) end || {_, Run} <- Runs].

live({Strategy, Intensity, Period, Restarts, Incidents}, Zero) ->
    process_flag(trap_exit, true),
    Table = ets:new(life, [public, duplicate_bag]),
    Children = [#{id => Id, restart => Restart, shutdown => infinity,
                  start => {?MODULE, start_child, [Table, Id]}}
                || {Id, Restart} <- lists:zip(lists:seq(0, length(Restarts) - 1), Restarts)],
    Flags = #{strategy => Strategy, intensity => Intensity, period => Period},
    {ok, Sup} = supervisor:start_link(?MODULE, {Flags, Children}),
    First = [0, take(Table, action)],
    [First | suffer(Incidents, Sup, Table, Zero)].

suffer([], _, _, _) -> [];
suffer([{Planned, Exits, Failing} | Later], Sup, Table, Zero) ->
    timer:sleep(max(0, (Zero + Planned) * 1000 - erlang:monotonic_time(millisecond))),
    ets:delete(Table, failing),
    ets:insert(Table, [{failing, Id} || Id <- Failing]),
    Children = supervisor:which_children(Sup),
    %% All exits are in its mailbox before the supervisor handles the first.
    sys:suspend(Sup, infinity),
    [end_child(Sup, Pid, Reason)
     || {Id, Reason} <- Exits, {Child, Pid, _, _} <- Children, Child =:= Id, is_pid(Pid)],
    Before = second(),
    sys:resume(Sup, infinity),
    Fate = settle(Sup, Table),
    Step = [Before - Zero, take(Table, action)],
    case {second(), Fate} of
        {Before, alive} -> [Step | suffer(Later, Sup, Table, Zero)];
        {Before, gone} -> [Step];
        %% Nobody knows which of two seconds the supervisor has read.
        _ -> []
    end.

end_child(Sup, Pid, Reason) ->
    Pid ! {exit, Reason},
    await_exit(Sup, Pid).

await_exit(Sup, Pid) ->
    erlang:yield(),
    {messages, Mailbox} = process_info(Sup, messages),
    lists:keymember(Pid, 2, Mailbox) orelse await_exit(Sup, Pid).

%% Waits until the supervisor has nothing left to do.
settle(Sup, Table) ->
    try lists:keymember(restarting, 2, supervisor:which_children(Sup)) of
        true -> settle(Sup, Table);
        false -> alive
    catch exit:_ ->
        receive {'EXIT', Sup, Reason} -> shutdown = Reason end,
        note(Table, "give_up", 0),
        gone
    end.

init(Spec) -> {ok, Spec}.

start_child(Table, Id) ->
    Failing = take(Table, failing),
    ets:insert(Table, [{failing, Other} || Other <- lists:delete(Id, Failing)]),
    case lists:member(Id, Failing) of
        true -> note(Table, "fail", Id), {error, failing};
        false -> proc_lib:start_link(?MODULE, child, [self(), Table, Id])
    end.

child(Sup, Table, Id) ->
    process_flag(trap_exit, true),
    note(Table, "start", Id),
    proc_lib:init_ack({ok, self()}),
    receive
        {exit, Reason} -> exit(Reason);
        {'EXIT', Sup, shutdown} -> note(Table, "stop", Id), exit(shutdown)
    end.

note(Table, Verb, Id) -> ets:insert(Table, {action, [Verb, Id]}).

take(Table, Key) -> [Value || {_, Value} <- ets:take(Table, Key)].

ended(Monitor) -> receive {'DOWN', Monitor, _, _, Reason} -> Reason end.

%% The clock that the supervisor reads.
second() -> erlang:monotonic_time(second).
