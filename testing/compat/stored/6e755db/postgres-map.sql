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
shop	claims-16	\\xd0bbe380766615981eb4dd35a9c8735e	claim	stored 0	a	0	2027-02-09 14:15:45.105337+00	2027-02-09 14:15:50.105337+00	\\xcf4e739aa30100000000000000000000
shop	claims-30	\\xde1b3aa61b0c2fc3a9f7de275d6cc7b6	claim	stored 1	a	0	2027-02-09 14:15:45.108917+00	2027-02-09 14:15:50.108917+00	\\xd44e739aa30100000000000000000000
shop	claims-41	\\xa925dc115747bd59488f4534dad20e48	claim	stored 2	a	0	2027-02-09 14:15:45.111802+00	2027-02-09 14:15:50.111802+00	\\xd74e739aa30100000000000000000000
shop	claims-48	\\xf0763bea2a885ac05a43f39073f6870c	claim	stored 3	a	0	2027-02-09 14:15:45.11479+00	2027-02-09 14:15:50.11479+00	\\xda4e739aa30100000000000000000000
shop	claims-46	\\xae7b196183e1218bea6cab94c6697508	claim	stored 4	a	0	2027-02-09 14:15:45.116807+00	2027-02-09 14:15:50.116807+00	\\xdc4e739aa30100000000000000000000
shop	claims-62	\\xfe44ce220f5cba3537fa52e16a92ada0	claim	stored 5	a	0	2027-02-09 14:15:45.118784+00	2027-02-09 14:15:50.118784+00	\\xde4e739aa30100000000000000000000
shop	claims-11	\\x8b5ec8dafb829bcc1c6fbf8f0219e289	claim	stored 6	a	0	2027-02-09 14:15:45.121839+00	2027-02-09 14:15:50.121839+00	\\xe14e739aa30100000000000000000000
shop	claims-58	\\x7a520a6ecfa214f84c707a53c57e9994	claim	stored 7	a	0	2027-02-09 14:15:45.123877+00	2027-02-09 14:15:50.123877+00	\\xe34e739aa30100000000000000000000
shop	claims-03	\\x830ae822892ddf262fa3edce2f421464	claim	stored 8	a	0	2027-02-09 14:15:45.126882+00	2027-02-09 14:15:50.126882+00	\\xe64e739aa30100000000000000000000
shop	claims-23	\\x17710c521e1c19acd82184ea53ec0195	claim	stored 9	a	0	2027-02-09 14:15:45.128892+00	2027-02-09 14:15:50.128892+00	\\xe84e739aa30100000000000000000000
shop	claims-39	\\xe7e89e276e34e20456d6d5bab9d8f393	claim	stored 10	a	0	2027-02-09 14:15:45.131901+00	2027-02-09 14:15:50.131901+00	\\xeb4e739aa30100000000000000000000
shop	claims-12	\\x0c55c337a0547c34c36f5a41de94813e	claim	stored 11	a	0	2027-02-09 14:15:45.133911+00	2027-02-09 14:15:50.133911+00	\\xed4e739aa30100000000000000000000
shop	claims-33	\\xa1152333d3e81d08cfd9d69f528b0c12	claim	stored 12	a	0	2027-02-09 14:15:45.136879+00	2027-02-09 14:15:50.136879+00	\\xf04e739aa30100000000000000000000
shop	claims-44	\\xec9769fdb483e01a7622a6a33d780475	claim	stored 13	a	0	2027-02-09 14:15:45.138795+00	2027-02-09 14:15:50.138795+00	\\xf24e739aa30100000000000000000000
shop	claims-16	\\x900288293b391b7edc85d3528ed80552	claim	stored 14	a	0	2027-02-09 14:15:45.140792+00	2027-02-09 14:15:50.140792+00	\\xf44e739aa30100000000000000000000
shop	claims-02	\\x42b4bd6fc5123d647f31cec77927ff65	claim	stored 15	a	0	2027-02-09 14:15:45.143917+00	2027-02-09 14:15:50.143917+00	\\xf74e739aa30100000000000000000000
shop	claims-40	\\x28c92e99bb60c7fb034df9a2cb4bdab7	claim	stored 16	a	0	2027-02-09 14:15:45.146023+00	2027-02-09 14:15:50.146023+00	\\xf94e739aa30100000000000000000000
shop	claims-35	\\x63f84f94c4f80caabd3ec4c65d6f2e3b	claim	stored 17	a	0	2027-02-09 14:15:45.14885+00	2027-02-09 14:15:50.14885+00	\\xfc4e739aa30100000000000000000000
shop	claims-44	\\x6cc56a93a0bc480dc49368f1af3bd4ca	claim	stored 18	a	0	2027-02-09 14:15:45.150741+00	2027-02-09 14:15:50.150741+00	\\xfe4e739aa30100000000000000000000
shop	claims-48	\\x30d58b7e2a4518ff48ebbe07d722ee28	claim	stored 19	a	0	2027-02-09 14:15:45.152789+00	2027-02-09 14:15:50.152789+00	\\x004f739aa30100000000000000000000
shop		\\x	header			1799158545192953	1970-01-01 00:00:00+00	1970-01-01 00:00:00+00	\\x313739393135383534343538393637372f373639
shop	tasks-31	\\x1fa8bd6317d40119400667a4fa8b6146	task	report	a	1799158545196243	2027-01-05 14:15:45.19836+00	2027-02-09 14:15:45.19836+00	\\x02a9d1daa901000000d3c9ecefb38a9903067265706f727400010180edd2b1ae34adf6d2b1ae34010161076578616d706c6580edd2b1ae3400000080edd2b1ae34010080edd2b1ae3400
shop	tasks-04	\\xe4ed32042f84e14fa6c6c9044e4aec98	lock	job:mailer	a	1799158548425809	2027-01-05 14:15:48.432617+00	2027-01-05 14:15:53.432617+00	\\x
shop	tasks-21	\\x3503192f619221ff073fc13025a81cd6	lock	migrate	a	1799158548432792	2027-02-04 14:15:48.435633+00	2027-02-04 14:15:53.435633+00	\\x01a9d1daa903000000988fb2f1b38a9903016104076d696772617465d28fd3b1ae34b81700
shop	tasks-28	\\x7cd47426c45f629451b4d0e4a9ffb080	map	shop	a	1799158548443417	2027-01-05 14:15:48.446239+00	2027-01-12 14:15:48.446239+00	\\x03000000000000000099e2b2f1b38a99030473686f70016199e2b2f1b38a990399e2b2f1b38a9903f0ceb2f1b38a9903f2ceb2f1d38a99030000
\.
COPY public.seafoam_records (cluster, name, value, written) FROM stdin;
shop	claims-00	format=2 writes=1	1799158544589677/727
shop	claims-01	format=2 writes=1	1799158544589677/727
shop	claims-02	format=2 writes=1	1799158544589677/727
shop	claims-03	format=2 writes=1	1799158544589677/727
shop	claims-04	format=2 writes=1	1799158544589677/727
shop	claims-05	format=2 writes=1	1799158544589677/727
shop	claims-06	format=2 writes=1	1799158544589677/727
shop	claims-07	format=2 writes=1	1799158544589677/727
shop	claims-08	format=2 writes=1	1799158544589677/727
shop	claims-09	format=2 writes=1	1799158544589677/727
shop	claims-10	format=2 writes=1	1799158544589677/727
shop	claims-11	format=2 writes=1	1799158544589677/727
shop	claims-12	format=2 writes=1	1799158544589677/727
shop	claims-13	format=2 writes=1	1799158544589677/727
shop	claims-14	format=2 writes=1	1799158544589677/727
shop	claims-15	format=2 writes=1	1799158544589677/727
shop	claims-16	format=2 writes=1	1799158544589677/727
shop	claims-17	format=2 writes=1	1799158544589677/727
shop	claims-18	format=2 writes=1	1799158544589677/727
shop	claims-19	format=2 writes=1	1799158544589677/727
shop	claims-20	format=2 writes=1	1799158544589677/727
shop	claims-21	format=2 writes=1	1799158544589677/727
shop	claims-22	format=2 writes=1	1799158544589677/727
shop	claims-23	format=2 writes=1	1799158544589677/727
shop	claims-24	format=2 writes=1	1799158544589677/727
shop	claims-25	format=2 writes=1	1799158544589677/727
shop	claims-26	format=2 writes=1	1799158544589677/727
shop	claims-27	format=2 writes=1	1799158544589677/727
shop	claims-28	format=2 writes=1	1799158544589677/727
shop	claims-29	format=2 writes=1	1799158544589677/727
shop	claims-30	format=2 writes=1	1799158544589677/727
shop	claims-31	format=2 writes=1	1799158544589677/727
shop	claims-32	format=2 writes=1	1799158544589677/727
shop	claims-33	format=2 writes=1	1799158544589677/727
shop	claims-34	format=2 writes=1	1799158544589677/727
shop	claims-35	format=2 writes=1	1799158544589677/727
shop	claims-36	format=2 writes=1	1799158544589677/727
shop	claims-37	format=2 writes=1	1799158544589677/727
shop	claims-38	format=2 writes=1	1799158544589677/727
shop	claims-39	format=2 writes=1	1799158544589677/727
shop	claims-40	format=2 writes=1	1799158544589677/727
shop	claims-41	format=2 writes=1	1799158544589677/727
shop	claims-42	format=2 writes=1	1799158544589677/727
shop	claims-43	format=2 writes=1	1799158544589677/727
shop	claims-44	format=2 writes=1	1799158544589677/727
shop	claims-45	format=2 writes=1	1799158544589677/727
shop	claims-46	format=2 writes=1	1799158544589677/727
shop	claims-47	format=2 writes=1	1799158544589677/727
shop	claims-48	format=2 writes=1	1799158544589677/727
shop	claims-49	format=2 writes=1	1799158544589677/727
shop	claims-50	format=2 writes=1	1799158544589677/727
shop	claims-51	format=2 writes=1	1799158544589677/727
shop	claims-52	format=2 writes=1	1799158544589677/727
shop	claims-53	format=2 writes=1	1799158544589677/727
shop	claims-54	format=2 writes=1	1799158544589677/727
shop	claims-55	format=2 writes=1	1799158544589677/727
shop	claims-56	format=2 writes=1	1799158544589677/727
shop	claims-57	format=2 writes=1	1799158544589677/727
shop	claims-58	format=2 writes=1	1799158544589677/727
shop	claims-59	format=2 writes=1	1799158544589677/727
shop	claims-60	format=2 writes=1	1799158544589677/727
shop	claims-61	format=2 writes=1	1799158544589677/727
shop	claims-62	format=2 writes=1	1799158544589677/727
shop	claims-63	format=2 writes=1	1799158544589677/727
shop	tasks-00	format=2 writes=1	1799158544589677/727
shop	tasks-01	format=2 writes=1	1799158544589677/727
shop	tasks-02	format=2 writes=1	1799158544589677/727
shop	tasks-03	format=2 writes=1	1799158544589677/727
shop	tasks-04	format=2 writes=1	1799158544589677/727
shop	tasks-05	format=2 writes=1	1799158544589677/727
shop	tasks-06	format=2 writes=1	1799158544589677/727
shop	tasks-07	format=2 writes=1	1799158544589677/727
shop	tasks-08	format=2 writes=1	1799158544589677/727
shop	tasks-09	format=2 writes=1	1799158544589677/727
shop	tasks-10	format=2 writes=1	1799158544589677/727
shop	tasks-11	format=2 writes=1	1799158544589677/727
shop	tasks-12	format=2 writes=1	1799158544589677/727
shop	tasks-13	format=2 writes=1	1799158544589677/727
shop	tasks-14	format=2 writes=1	1799158544589677/727
shop	tasks-15	format=2 writes=1	1799158544589677/727
shop	tasks-16	format=2 writes=1	1799158544589677/727
shop	tasks-17	format=2 writes=1	1799158544589677/727
shop	tasks-18	format=2 writes=1	1799158544589677/727
shop	tasks-19	format=2 writes=1	1799158544589677/727
shop	tasks-20	format=2 writes=1	1799158544589677/727
shop	tasks-21	format=2 writes=1	1799158544589677/727
shop	tasks-22	format=2 writes=1	1799158544589677/727
shop	tasks-23	format=2 writes=1	1799158544589677/727
shop	tasks-24	format=2 writes=1	1799158544589677/727
shop	tasks-25	format=2 writes=1	1799158544589677/727
shop	tasks-26	format=2 writes=1	1799158544589677/727
shop	tasks-27	format=2 writes=1	1799158544589677/727
shop	tasks-28	format=2 writes=1	1799158544589677/727
shop	tasks-29	format=2 writes=1	1799158544589677/727
shop	tasks-30	format=2 writes=1	1799158544589677/727
shop	tasks-31	format=2 writes=1	1799158544589677/727
shop	leader	format=1 term=28786536774784 sequence=14 owner= writer=a member=0 leads=false transfer=false waits=0,0,6000 keys=3427 addresses= note=gHxMYy4aAAAAAAAAAAAAAAE jobs=3000,3684676706803712,1885518158693222,2990 yields=false	1799158544589677/786
\.
ALTER TABLE ONLY public.seafoam_names
    ADD CONSTRAINT seafoam_names_pkey PRIMARY KEY (cluster, record, key);
ALTER TABLE ONLY public.seafoam_records
    ADD CONSTRAINT seafoam_records_pkey PRIMARY KEY (cluster, name);
