SELECT pg_catalog.set_config('search_path', '', false);
CREATE FUNCTION public.seafoam_copy_grants() RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$DECLARE other regrole; BEGIN FOR other IN SELECT grantee FROM pg_class, aclexplode(relacl) WHERE oid = '"public".seafoam_records'::regclass AND privilege_type = 'UPDATE' AND grantee <> 0 AND NOT has_table_privilege(grantee, '"public".seafoam_names', 'UPDATE') LOOP EXECUTE 'GRANT SELECT, INSERT, UPDATE, DELETE ON "public".seafoam_names TO ' || other; END LOOP; END$$;
CREATE TABLE public.seafoam_names (
    cluster text NOT NULL,
    record text NOT NULL,
    key bytea NOT NULL,
    kind text NOT NULL,
    name text NOT NULL,
    holder text NOT NULL,
    token bigint NOT NULL,
    held_until timestamp with time zone NOT NULL,
    kept_until timestamp with time zone NOT NULL,
    value bytea NOT NULL
);
CREATE TABLE public.seafoam_records (
    cluster text NOT NULL,
    name text NOT NULL,
    value text NOT NULL,
    written text NOT NULL
);
COPY public.seafoam_names (cluster, record, key, kind, name, holder, token, held_until, kept_until, value) FROM stdin;
shop	claims-16	\\xd0bbe380766615981eb4dd35a9c8735e	claim	stored 0	127.0.0.1:9999	0	2028-01-01 07:59:16.256642+00	2028-01-01 07:59:21.256642+00	\\x08c9f327aa0100000000000000000000
shop	claims-30	\\xde1b3aa61b0c2fc3a9f7de275d6cc7b6	claim	stored 1	127.0.0.1:9999	0	2028-01-01 07:59:16.313794+00	2028-01-01 07:59:21.313794+00	\\x4dc9f327aa0100000000000000000000
shop	claims-41	\\xa925dc115747bd59488f4534dad20e48	claim	stored 2	127.0.0.1:9999	0	2028-01-01 07:59:16.336174+00	2028-01-01 07:59:21.336174+00	\\x6dc9f327aa0100000000000000000000
shop	claims-48	\\xf0763bea2a885ac05a43f39073f6870c	claim	stored 3	127.0.0.1:9999	0	2028-01-01 07:59:16.36535+00	2028-01-01 07:59:21.36535+00	\\x83c9f327aa0100000000000000000000
shop	claims-46	\\xae7b196183e1218bea6cab94c6697508	claim	stored 4	127.0.0.1:9999	0	2028-01-01 07:59:16.382944+00	2028-01-01 07:59:21.382944+00	\\x92c9f327aa0100000000000000000000
shop	claims-62	\\xfe44ce220f5cba3537fa52e16a92ada0	claim	stored 5	127.0.0.1:9999	0	2028-01-01 07:59:16.40405+00	2028-01-01 07:59:21.40405+00	\\xacc9f327aa0100000000000000000000
shop	claims-11	\\x8b5ec8dafb829bcc1c6fbf8f0219e289	claim	stored 6	127.0.0.1:9999	0	2028-01-01 07:59:16.423264+00	2028-01-01 07:59:21.423264+00	\\xbec9f327aa0100000000000000000000
shop	claims-58	\\x7a520a6ecfa214f84c707a53c57e9994	claim	stored 7	127.0.0.1:9999	0	2028-01-01 07:59:16.437314+00	2028-01-01 07:59:21.437314+00	\\xd3c9f327aa0100000000000000000000
shop	claims-03	\\x830ae822892ddf262fa3edce2f421464	claim	stored 8	127.0.0.1:9999	0	2028-01-01 07:59:16.457378+00	2028-01-01 07:59:21.457378+00	\\xe7c9f327aa0100000000000000000000
shop	claims-23	\\x17710c521e1c19acd82184ea53ec0195	claim	stored 9	127.0.0.1:9999	0	2028-01-01 07:59:16.4762+00	2028-01-01 07:59:21.4762+00	\\xf5c9f327aa0100000000000000000000
shop	claims-39	\\xe7e89e276e34e20456d6d5bab9d8f393	claim	stored 10	127.0.0.1:9999	0	2028-01-01 07:59:16.496834+00	2028-01-01 07:59:21.496834+00	\\x08caf327aa0100000000000000000000
shop	claims-12	\\x0c55c337a0547c34c36f5a41de94813e	claim	stored 11	127.0.0.1:9999	0	2028-01-01 07:59:16.519885+00	2028-01-01 07:59:21.519885+00	\\x16caf327aa0100000000000000000000
shop	claims-33	\\xa1152333d3e81d08cfd9d69f528b0c12	claim	stored 12	127.0.0.1:9999	0	2028-01-01 07:59:16.53534+00	2028-01-01 07:59:21.53534+00	\\x30caf327aa0100000000000000000000
shop	claims-44	\\xec9769fdb483e01a7622a6a33d780475	claim	stored 13	127.0.0.1:9999	0	2028-01-01 07:59:16.550883+00	2028-01-01 07:59:21.550883+00	\\x43caf327aa0100000000000000000000
shop	claims-16	\\x900288293b391b7edc85d3528ed80552	claim	stored 14	127.0.0.1:9999	0	2028-01-01 07:59:16.562726+00	2028-01-01 07:59:21.562726+00	\\x4dcaf327aa0100000000000000000000
shop	claims-02	\\x42b4bd6fc5123d647f31cec77927ff65	claim	stored 15	127.0.0.1:9999	0	2028-01-01 07:59:16.586497+00	2028-01-01 07:59:21.586497+00	\\x5ecaf327aa0100000000000000000000
shop	claims-40	\\x28c92e99bb60c7fb034df9a2cb4bdab7	claim	stored 16	127.0.0.1:9999	0	2028-01-01 07:59:16.607604+00	2028-01-01 07:59:21.607604+00	\\x72caf327aa0100000000000000000000
shop	claims-35	\\x63f84f94c4f80caabd3ec4c65d6f2e3b	claim	stored 17	127.0.0.1:9999	0	2028-01-01 07:59:16.621624+00	2028-01-01 07:59:21.621624+00	\\x87caf327aa0100000000000000000000
shop	claims-44	\\x6cc56a93a0bc480dc49368f1af3bd4ca	claim	stored 18	127.0.0.1:9999	0	2028-01-01 07:59:16.648624+00	2028-01-01 07:59:21.648624+00	\\x9ecaf327aa0100000000000000000000
shop	claims-48	\\x30d58b7e2a4518ff48ebbe07d722ee28	claim	stored 19	127.0.0.1:9999	0	2028-01-01 07:59:16.664211+00	2028-01-01 07:59:21.664211+00	\\xaccaf327aa0100000000000000000000
shop		\\x	header			1798790356684315	1970-01-01 00:00:00+00	1970-01-01 00:00:00+00	\\x313739383739303334383537323333372f373736
shop	tasks-31	\\x1fa8bd6317d40119400667a4fa8b6146	task	report	127.0.0.1:9999	1798790356698968	2027-01-01 07:59:16.713874+00	2027-02-05 07:59:16.713874+00	\\x025d1536c001000000d88ef2a1d8ff9803067265706f7274000101b0898a82ad34e6bd8a82ad34010e3132372e302e302e313a3939393902766db0898a82ad34000000b0898a82ad340100b0898a82ad3400
shop	tasks-21	\\x3503192f619221ff073fc13025a81cd6	lock	migrate	127.0.0.1:9999@example	1798790356714135	2027-01-31 07:59:16.734288+00	2027-01-31 07:59:21.734288+00	\\x015d1536c0020000009785f3a1d8ff9803113132372e302e302e313a3939393940766d04076d696772617465fbbd8a82ad34882700
\.
COPY public.seafoam_records (cluster, name, value, written) FROM stdin;
shop	claims-00	format=2 writes=1	1798790348572337/728
shop	claims-01	format=2 writes=1	1798790348572337/728
shop	claims-02	format=2 writes=1	1798790348572337/728
shop	claims-03	format=2 writes=1	1798790348572337/728
shop	claims-04	format=2 writes=1	1798790348572337/728
shop	claims-05	format=2 writes=1	1798790348572337/728
shop	claims-06	format=2 writes=1	1798790348572337/728
shop	claims-07	format=2 writes=1	1798790348572337/728
shop	claims-08	format=2 writes=1	1798790348572337/728
shop	claims-09	format=2 writes=1	1798790348572337/728
shop	claims-10	format=2 writes=1	1798790348572337/728
shop	claims-11	format=2 writes=1	1798790348572337/728
shop	claims-12	format=2 writes=1	1798790348572337/728
shop	claims-13	format=2 writes=1	1798790348572337/728
shop	claims-14	format=2 writes=1	1798790348572337/728
shop	claims-15	format=2 writes=1	1798790348572337/728
shop	claims-16	format=2 writes=1	1798790348572337/728
shop	claims-17	format=2 writes=1	1798790348572337/728
shop	claims-18	format=2 writes=1	1798790348572337/728
shop	claims-19	format=2 writes=1	1798790348572337/728
shop	claims-20	format=2 writes=1	1798790348572337/728
shop	claims-21	format=2 writes=1	1798790348572337/728
shop	claims-22	format=2 writes=1	1798790348572337/728
shop	claims-23	format=2 writes=1	1798790348572337/728
shop	claims-24	format=2 writes=1	1798790348572337/728
shop	claims-25	format=2 writes=1	1798790348572337/728
shop	claims-26	format=2 writes=1	1798790348572337/728
shop	claims-27	format=2 writes=1	1798790348572337/728
shop	claims-28	format=2 writes=1	1798790348572337/728
shop	claims-29	format=2 writes=1	1798790348572337/728
shop	claims-30	format=2 writes=1	1798790348572337/728
shop	claims-31	format=2 writes=1	1798790348572337/728
shop	claims-32	format=2 writes=1	1798790348572337/728
shop	claims-33	format=2 writes=1	1798790348572337/728
shop	claims-34	format=2 writes=1	1798790348572337/728
shop	claims-35	format=2 writes=1	1798790348572337/728
shop	claims-36	format=2 writes=1	1798790348572337/728
shop	claims-37	format=2 writes=1	1798790348572337/728
shop	claims-38	format=2 writes=1	1798790348572337/728
shop	claims-39	format=2 writes=1	1798790348572337/728
shop	claims-40	format=2 writes=1	1798790348572337/728
shop	claims-41	format=2 writes=1	1798790348572337/728
shop	claims-42	format=2 writes=1	1798790348572337/728
shop	claims-43	format=2 writes=1	1798790348572337/728
shop	claims-44	format=2 writes=1	1798790348572337/728
shop	claims-45	format=2 writes=1	1798790348572337/728
shop	claims-46	format=2 writes=1	1798790348572337/728
shop	claims-47	format=2 writes=1	1798790348572337/728
shop	claims-48	format=2 writes=1	1798790348572337/728
shop	claims-49	format=2 writes=1	1798790348572337/728
shop	claims-50	format=2 writes=1	1798790348572337/728
shop	claims-51	format=2 writes=1	1798790348572337/728
shop	claims-52	format=2 writes=1	1798790348572337/728
shop	claims-53	format=2 writes=1	1798790348572337/728
shop	claims-54	format=2 writes=1	1798790348572337/728
shop	claims-55	format=2 writes=1	1798790348572337/728
shop	claims-56	format=2 writes=1	1798790348572337/728
shop	claims-57	format=2 writes=1	1798790348572337/728
shop	claims-58	format=2 writes=1	1798790348572337/728
shop	claims-59	format=2 writes=1	1798790348572337/728
shop	claims-60	format=2 writes=1	1798790348572337/728
shop	claims-61	format=2 writes=1	1798790348572337/728
shop	claims-62	format=2 writes=1	1798790348572337/728
shop	claims-63	format=2 writes=1	1798790348572337/728
shop	tasks-00	format=2 writes=1	1798790348572337/728
shop	tasks-01	format=2 writes=1	1798790348572337/728
shop	tasks-02	format=2 writes=1	1798790348572337/728
shop	tasks-03	format=2 writes=1	1798790348572337/728
shop	tasks-04	format=2 writes=1	1798790348572337/728
shop	tasks-05	format=2 writes=1	1798790348572337/728
shop	tasks-06	format=2 writes=1	1798790348572337/728
shop	tasks-07	format=2 writes=1	1798790348572337/728
shop	tasks-08	format=2 writes=1	1798790348572337/728
shop	tasks-09	format=2 writes=1	1798790348572337/728
shop	tasks-10	format=2 writes=1	1798790348572337/728
shop	tasks-11	format=2 writes=1	1798790348572337/728
shop	tasks-12	format=2 writes=1	1798790348572337/728
shop	tasks-13	format=2 writes=1	1798790348572337/728
shop	tasks-14	format=2 writes=1	1798790348572337/728
shop	tasks-15	format=2 writes=1	1798790348572337/728
shop	tasks-16	format=2 writes=1	1798790348572337/728
shop	tasks-17	format=2 writes=1	1798790348572337/728
shop	tasks-18	format=2 writes=1	1798790348572337/728
shop	tasks-19	format=2 writes=1	1798790348572337/728
shop	tasks-20	format=2 writes=1	1798790348572337/728
shop	tasks-21	format=2 writes=1	1798790348572337/728
shop	tasks-22	format=2 writes=1	1798790348572337/728
shop	tasks-23	format=2 writes=1	1798790348572337/728
shop	tasks-24	format=2 writes=1	1798790348572337/728
shop	tasks-25	format=2 writes=1	1798790348572337/728
shop	tasks-26	format=2 writes=1	1798790348572337/728
shop	tasks-27	format=2 writes=1	1798790348572337/728
shop	tasks-28	format=2 writes=1	1798790348572337/728
shop	tasks-29	format=2 writes=1	1798790348572337/728
shop	tasks-30	format=2 writes=1	1798790348572337/728
shop	tasks-31	format=2 writes=1	1798790348572337/728
shop	leader	format=1 term=28780645699280 sequence=10 owner= writer=127.0.0.1:9999 member=0 leads=false transfer=false waits=0,0,10000 keys=3427 addresses=127.0.0.1:9999 note=0M4pBC0aAAAAAAAAAAAAAAE jobs=5000,3683922649769984,1885132293574464,4495 host=example yields=false	1798790348572337/780
\.
ALTER TABLE ONLY public.seafoam_names
    ADD CONSTRAINT seafoam_names_pkey PRIMARY KEY (cluster, record, key);
ALTER TABLE ONLY public.seafoam_records
    ADD CONSTRAINT seafoam_records_pkey PRIMARY KEY (cluster, name);
