SELECT pg_catalog.set_config('search_path', '', false);
CREATE FUNCTION public.seafoam_copy_grants() RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$DECLARE other regrole; BEGIN FOR other IN SELECT grantee FROM pg_class, aclexplode(relacl) WHERE oid = '"public".seafoam_records'::regclass AND privilege_type = 'UPDATE' AND grantee <> 0 AND NOT (has_table_privilege(grantee, '"public".seafoam_names', 'UPDATE') AND has_table_privilege(grantee, '"public".seafoam_names', 'DELETE')) LOOP EXECUTE 'GRANT SELECT, INSERT, UPDATE, DELETE ON "public".seafoam_names TO ' || other; END LOOP; END$$;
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
shop	claims-16	\\xd0bbe380766615981eb4dd35a9c8735e	claim	stored 0	127.0.0.1:9999	0	2028-01-09 22:51:40.6803+00	2028-01-09 22:51:45.6803+00	\\x05af5754aa0100000000000000000000
shop	claims-35	\\x63f84f94c4f80caabd3ec4c65d6f2e3b	claim	stored 17	127.0.0.1:9999	0	2028-01-09 22:51:40.939633+00	2028-01-09 22:51:45.939633+00	\\x04b05754aa0100000000000000000000
shop	claims-30	\\xde1b3aa61b0c2fc3a9f7de275d6cc7b6	claim	stored 1	127.0.0.1:9999	0	2028-01-09 22:51:40.69755+00	2028-01-09 22:51:45.69755+00	\\x14af5754aa0100000000000000000000
shop	claims-41	\\xa925dc115747bd59488f4534dad20e48	claim	stored 2	127.0.0.1:9999	0	2028-01-09 22:51:40.714146+00	2028-01-09 22:51:45.714146+00	\\x24af5754aa0100000000000000000000
shop	claims-48	\\xf0763bea2a885ac05a43f39073f6870c	claim	stored 3	127.0.0.1:9999	0	2028-01-09 22:51:40.726777+00	2028-01-09 22:51:45.726777+00	\\x33af5754aa0100000000000000000000
shop	claims-44	\\x6cc56a93a0bc480dc49368f1af3bd4ca	claim	stored 18	127.0.0.1:9999	0	2028-01-09 22:51:40.954069+00	2028-01-09 22:51:45.954069+00	\\x16b05754aa0100000000000000000000
shop	claims-46	\\xae7b196183e1218bea6cab94c6697508	claim	stored 4	127.0.0.1:9999	0	2028-01-09 22:51:40.746845+00	2028-01-09 22:51:45.746845+00	\\x46af5754aa0100000000000000000000
shop	claims-62	\\xfe44ce220f5cba3537fa52e16a92ada0	claim	stored 5	127.0.0.1:9999	0	2028-01-09 22:51:40.761131+00	2028-01-09 22:51:45.761131+00	\\x56af5754aa0100000000000000000000
shop	claims-11	\\x8b5ec8dafb829bcc1c6fbf8f0219e289	claim	stored 6	127.0.0.1:9999	0	2028-01-09 22:51:40.778098+00	2028-01-09 22:51:45.778098+00	\\x68af5754aa0100000000000000000000
shop	claims-48	\\x30d58b7e2a4518ff48ebbe07d722ee28	claim	stored 19	127.0.0.1:9999	0	2028-01-09 22:51:40.970005+00	2028-01-09 22:51:45.970005+00	\\x25b05754aa0100000000000000000000
shop	claims-58	\\x7a520a6ecfa214f84c707a53c57e9994	claim	stored 7	127.0.0.1:9999	0	2028-01-09 22:51:40.795969+00	2028-01-09 22:51:45.795969+00	\\x78af5754aa0100000000000000000000
shop		\\x	header			1799535100977770	1970-01-01 00:00:00+00	1970-01-01 00:00:00+00	\\x313739393533353039343335343138382f373935
shop	claims-03	\\x830ae822892ddf262fa3edce2f421464	claim	stored 8	127.0.0.1:9999	0	2028-01-09 22:51:40.815341+00	2028-01-09 22:51:45.815341+00	\\x8aaf5754aa0100000000000000000000
shop	claims-23	\\x17710c521e1c19acd82184ea53ec0195	claim	stored 9	127.0.0.1:9999	0	2028-01-09 22:51:40.825419+00	2028-01-09 22:51:45.825419+00	\\x97af5754aa0100000000000000000000
shop	tasks-31	\\x1fa8bd6317d40119400667a4fa8b6146	task	report	127.0.0.1:9999	1799535100989177	2027-01-09 22:51:40.994138+00	2027-02-13 22:51:40.994138+00	\\x02f8a81ab001000000f99dd2d3ae959903067265706f7274000101d8d999e5af34c0889ae5af34010e3132372e302e302e313a3939393902766dd8d999e5af34000000d8d999e5af340100d8d999e5af3400
shop	claims-39	\\xe7e89e276e34e20456d6d5bab9d8f393	claim	stored 10	127.0.0.1:9999	0	2028-01-09 22:51:40.830913+00	2028-01-09 22:51:45.830913+00	\\x9daf5754aa0100000000000000000000
shop	tasks-21	\\x3503192f619221ff073fc13025a81cd6	lock	migrate	127.0.0.1:9999@example	1799535100994580	2027-02-08 22:51:40.9963+00	2027-02-08 22:51:45.9963+00	\\x01f8a81ab00200000094c8d2d3ae959903113132372e302e302e313a3939393940766d04076d696772617465c3889ae5af34882700
shop	claims-12	\\x0c55c337a0547c34c36f5a41de94813e	claim	stored 11	127.0.0.1:9999	0	2028-01-09 22:51:40.838465+00	2028-01-09 22:51:45.838465+00	\\xa3af5754aa0100000000000000000000
shop	claims-33	\\xa1152333d3e81d08cfd9d69f528b0c12	claim	stored 12	127.0.0.1:9999	0	2028-01-09 22:51:40.856587+00	2028-01-09 22:51:45.856587+00	\\xb4af5754aa0100000000000000000000
shop	claims-44	\\xec9769fdb483e01a7622a6a33d780475	claim	stored 13	127.0.0.1:9999	0	2028-01-09 22:51:40.875306+00	2028-01-09 22:51:45.875306+00	\\xc2af5754aa0100000000000000000000
shop	claims-16	\\x900288293b391b7edc85d3528ed80552	claim	stored 14	127.0.0.1:9999	0	2028-01-09 22:51:40.889034+00	2028-01-09 22:51:45.889034+00	\\xd6af5754aa0100000000000000000000
shop	claims-02	\\x42b4bd6fc5123d647f31cec77927ff65	claim	stored 15	127.0.0.1:9999	0	2028-01-09 22:51:40.903208+00	2028-01-09 22:51:45.903208+00	\\xe2af5754aa0100000000000000000000
shop	claims-40	\\x28c92e99bb60c7fb034df9a2cb4bdab7	claim	stored 16	127.0.0.1:9999	0	2028-01-09 22:51:40.915934+00	2028-01-09 22:51:45.915934+00	\\xf2af5754aa0100000000000000000000
\.
COPY public.seafoam_records (cluster, name, value, written) FROM stdin;
shop	claims-00	format=2 writes=1	1799535094354188/727
shop	claims-01	format=2 writes=1	1799535094354188/727
shop	claims-02	format=2 writes=1	1799535094354188/727
shop	claims-03	format=2 writes=1	1799535094354188/727
shop	claims-04	format=2 writes=1	1799535094354188/727
shop	claims-05	format=2 writes=1	1799535094354188/727
shop	claims-06	format=2 writes=1	1799535094354188/727
shop	claims-07	format=2 writes=1	1799535094354188/727
shop	claims-08	format=2 writes=1	1799535094354188/727
shop	claims-09	format=2 writes=1	1799535094354188/727
shop	claims-10	format=2 writes=1	1799535094354188/727
shop	claims-11	format=2 writes=1	1799535094354188/727
shop	claims-12	format=2 writes=1	1799535094354188/727
shop	claims-13	format=2 writes=1	1799535094354188/727
shop	claims-14	format=2 writes=1	1799535094354188/727
shop	claims-15	format=2 writes=1	1799535094354188/727
shop	claims-16	format=2 writes=1	1799535094354188/727
shop	claims-17	format=2 writes=1	1799535094354188/727
shop	claims-18	format=2 writes=1	1799535094354188/727
shop	claims-19	format=2 writes=1	1799535094354188/727
shop	claims-20	format=2 writes=1	1799535094354188/727
shop	claims-21	format=2 writes=1	1799535094354188/727
shop	claims-22	format=2 writes=1	1799535094354188/727
shop	claims-23	format=2 writes=1	1799535094354188/727
shop	claims-24	format=2 writes=1	1799535094354188/727
shop	claims-25	format=2 writes=1	1799535094354188/727
shop	claims-26	format=2 writes=1	1799535094354188/727
shop	claims-27	format=2 writes=1	1799535094354188/727
shop	claims-28	format=2 writes=1	1799535094354188/727
shop	claims-29	format=2 writes=1	1799535094354188/727
shop	claims-30	format=2 writes=1	1799535094354188/727
shop	claims-31	format=2 writes=1	1799535094354188/727
shop	claims-32	format=2 writes=1	1799535094354188/727
shop	claims-33	format=2 writes=1	1799535094354188/727
shop	claims-34	format=2 writes=1	1799535094354188/727
shop	claims-35	format=2 writes=1	1799535094354188/727
shop	claims-36	format=2 writes=1	1799535094354188/727
shop	claims-37	format=2 writes=1	1799535094354188/727
shop	claims-38	format=2 writes=1	1799535094354188/727
shop	claims-39	format=2 writes=1	1799535094354188/727
shop	claims-40	format=2 writes=1	1799535094354188/727
shop	claims-41	format=2 writes=1	1799535094354188/727
shop	claims-42	format=2 writes=1	1799535094354188/727
shop	claims-43	format=2 writes=1	1799535094354188/727
shop	claims-44	format=2 writes=1	1799535094354188/727
shop	claims-45	format=2 writes=1	1799535094354188/727
shop	claims-46	format=2 writes=1	1799535094354188/727
shop	claims-47	format=2 writes=1	1799535094354188/727
shop	claims-48	format=2 writes=1	1799535094354188/727
shop	claims-49	format=2 writes=1	1799535094354188/727
shop	claims-50	format=2 writes=1	1799535094354188/727
shop	claims-51	format=2 writes=1	1799535094354188/727
shop	claims-52	format=2 writes=1	1799535094354188/727
shop	claims-53	format=2 writes=1	1799535094354188/727
shop	claims-54	format=2 writes=1	1799535094354188/727
shop	claims-55	format=2 writes=1	1799535094354188/727
shop	claims-56	format=2 writes=1	1799535094354188/727
shop	claims-57	format=2 writes=1	1799535094354188/727
shop	claims-58	format=2 writes=1	1799535094354188/727
shop	claims-59	format=2 writes=1	1799535094354188/727
shop	claims-60	format=2 writes=1	1799535094354188/727
shop	claims-61	format=2 writes=1	1799535094354188/727
shop	claims-62	format=2 writes=1	1799535094354188/727
shop	claims-63	format=2 writes=1	1799535094354188/727
shop	tasks-00	format=2 writes=1	1799535094354188/727
shop	tasks-01	format=2 writes=1	1799535094354188/727
shop	tasks-02	format=2 writes=1	1799535094354188/727
shop	tasks-03	format=2 writes=1	1799535094354188/727
shop	tasks-04	format=2 writes=1	1799535094354188/727
shop	tasks-05	format=2 writes=1	1799535094354188/727
shop	tasks-06	format=2 writes=1	1799535094354188/727
shop	tasks-07	format=2 writes=1	1799535094354188/727
shop	tasks-08	format=2 writes=1	1799535094354188/727
shop	tasks-09	format=2 writes=1	1799535094354188/727
shop	tasks-10	format=2 writes=1	1799535094354188/727
shop	tasks-11	format=2 writes=1	1799535094354188/727
shop	tasks-12	format=2 writes=1	1799535094354188/727
shop	tasks-13	format=2 writes=1	1799535094354188/727
shop	tasks-14	format=2 writes=1	1799535094354188/727
shop	tasks-15	format=2 writes=1	1799535094354188/727
shop	tasks-16	format=2 writes=1	1799535094354188/727
shop	tasks-17	format=2 writes=1	1799535094354188/727
shop	tasks-18	format=2 writes=1	1799535094354188/727
shop	tasks-19	format=2 writes=1	1799535094354188/727
shop	tasks-20	format=2 writes=1	1799535094354188/727
shop	tasks-21	format=2 writes=1	1799535094354188/727
shop	tasks-22	format=2 writes=1	1799535094354188/727
shop	tasks-23	format=2 writes=1	1799535094354188/727
shop	tasks-24	format=2 writes=1	1799535094354188/727
shop	tasks-25	format=2 writes=1	1799535094354188/727
shop	tasks-26	format=2 writes=1	1799535094354188/727
shop	tasks-27	format=2 writes=1	1799535094354188/727
shop	tasks-28	format=2 writes=1	1799535094354188/727
shop	tasks-29	format=2 writes=1	1799535094354188/727
shop	tasks-30	format=2 writes=1	1799535094354188/727
shop	tasks-31	format=2 writes=1	1799535094354188/727
shop	leader	format=1 term=28792561610256 sequence=10 owner= writer=127.0.0.1:9999 member=0 leads=false transfer=false waits=0,0,10000 keys=3427 addresses=127.0.0.1:9999 note=EC5oyi8aAAAAAAAAAAAAAAE jobs=5000,3685447886374912,1885912785743969,4670 host=example yields=false	1799535094354188/799
\.
ALTER TABLE ONLY public.seafoam_names
    ADD CONSTRAINT seafoam_names_pkey PRIMARY KEY (cluster, record, key);
ALTER TABLE ONLY public.seafoam_records
    ADD CONSTRAINT seafoam_records_pkey PRIMARY KEY (cluster, name);
