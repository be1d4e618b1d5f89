//! The built-in PostgreSQL and MySQL functions that are known not to change stored data.

const NAMES: &str = "\
    abs acos age all any array array_agg array_append array_cat array_dims array_fill \
    array_length array_lower array_ndims array_position array_positions array_prepend \
    array_remove array_replace array_to_json array_to_string array_upper ascii asin atan atan2 \
    avg bit_and bit_length bit_or bool_and bool_or btrim cardinality cbrt ceil ceiling \
    char_length character_length chr clock_timestamp coalesce col_description concat concat_ws \
    convert_from convert_to cos count cume_dist current_catalog current_database current_date \
    current_role current_schema current_schemas current_setting current_time current_timestamp \
    current_user currval date date_bin date_part date_trunc daterange decode degrees dense_rank \
    div encode every exp first_value floor format format_type gen_random_uuid generate_series \
    generate_subscripts greatest grouping has_schema_privilege has_table_privilege hashtext \
    hashtextextended host inet_client_addr inet_server_addr inet_server_port initcap int4range \
    int8range isempty isfinite lag last_value lastval lead least left length ln localtime \
    localtimestamp log lower lpad ltrim make_date make_interval make_time make_timestamp \
    make_timestamptz max md5 min mod mode now nth_value ntile nullif num_nonnulls num_nulls \
    numrange obj_description octet_length percent_rank percentile_cont percentile_disc \
    pg_advisory_unlock_all pg_backend_pid pg_client_encoding pg_column_size pg_database_size \
    pg_encoding_to_char pg_has_role pg_postmaster_start_time pg_relation_size pg_size_pretty \
    pg_sleep pg_table_is_visible pg_total_relation_size pg_type_is_visible pg_typeof \
    pg_wal_lsn_diff pi plainto_tsquery pow power quote_ident quote_literal quote_nullable \
    radians random rank regexp_match regexp_matches regexp_replace regexp_split_to_array \
    regexp_split_to_table repeat replace reverse right round row row_number row_to_json rpad \
    rtrim session_user set_config sha256 sign sin some split_part sqrt starts_with \
    statement_timestamp stddev string_agg string_to_array strpos substr substring sum tan \
    timezone to_char to_date to_hex to_json to_jsonb to_number to_regclass to_regtype \
    to_timestamp to_tsquery to_tsvector transaction_timestamp translate trim trunc ts_headline \
    ts_rank tsrange tstzrange txid_current unnest upper user variance version \
    websearch_to_tsquery width_bucket";

/// These follow `json_` or `jsonb_`.
const JSON_NAMES: &str = "\
    agg array array_elements array_elements_text array_length build_array build_object each \
    each_text extract_path extract_path_text insert object object_agg object_keys path_exists \
    path_query path_query_first populate_record populate_recordset pretty set strip_nulls \
    to_record to_recordset typeof";

const MYSQL_NAMES: &str = "\
    adddate any_value bin_to_uuid connection_id conv convert convert_tz crc32 curdate curtime \
    database date_add date_format date_sub datediff day dayofweek elt field find_in_set \
    found_rows from_base64 from_unixtime group_concat hex hour if ifnull instr is_free_lock \
    is_used_lock isnull last_day last_insert_id locate minute month rand regexp_like row_count \
    schema second sha1 sha2 sleep str_to_date subdate substring_index sysdate time timediff \
    timestamp timestampadd timestampdiff to_base64 truncate unhex unix_timestamp utc_date \
    utc_timestamp uuid uuid_to_bin week year";

const PREFIXES: [&str; 6] =
    ["pg_current_", "pg_get_", "pg_is_", "pg_last_", "pg_snapshot_", "pg_stat_get_"];

pub(super) fn is_read_only(name: &str) -> bool {
    let name = name.strip_prefix("pg_catalog.").unwrap_or(name);
    let json = name.strip_prefix("json_").or(name.strip_prefix("jsonb_"));
    NAMES.split(' ').any(|it| it == name)
        || JSON_NAMES.split(' ').any(|it| Some(it) == json)
        || PREFIXES.iter().any(|it| name.starts_with(it))
}

pub(super) fn is_read_only_in_mysql(name: &str) -> bool {
    name.starts_with("json_") || MYSQL_NAMES.split(' ').any(|it| it == name)
}
