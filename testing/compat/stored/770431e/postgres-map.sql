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
shop	claims-16	\\xd0bbe380766615981eb4dd35a9c8735e	claim	stored 0	a	0	2027-02-14 01:30:43.267748+00	2027-02-14 01:30:48.267748+00	\\xbdb276b1a30100000000000000000000
shop	claims-30	\\xde1b3aa61b0c2fc3a9f7de275d6cc7b6	claim	stored 1	a	0	2027-02-14 01:30:43.292042+00	2027-02-14 01:30:48.292042+00	\\xd3b276b1a30100000000000000000000
shop	claims-41	\\xa925dc115747bd59488f4534dad20e48	claim	stored 2	a	0	2027-02-14 01:30:43.296846+00	2027-02-14 01:30:48.296846+00	\\xdeb276b1a30100000000000000000000
shop	claims-48	\\xf0763bea2a885ac05a43f39073f6870c	claim	stored 3	a	0	2027-02-14 01:30:43.306438+00	2027-02-14 01:30:48.306438+00	\\xe5b276b1a30100000000000000000000
shop	claims-46	\\xae7b196183e1218bea6cab94c6697508	claim	stored 4	a	0	2027-02-14 01:30:43.311317+00	2027-02-14 01:30:48.311317+00	\\xecb276b1a30100000000000000000000
shop	claims-62	\\xfe44ce220f5cba3537fa52e16a92ada0	claim	stored 5	a	0	2027-02-14 01:30:43.320096+00	2027-02-14 01:30:48.320096+00	\\xf5b276b1a30100000000000000000000
shop	claims-11	\\x8b5ec8dafb829bcc1c6fbf8f0219e289	claim	stored 6	a	0	2027-02-14 01:30:43.328725+00	2027-02-14 01:30:48.328725+00	\\xfab276b1a30100000000000000000000
shop	claims-58	\\x7a520a6ecfa214f84c707a53c57e9994	claim	stored 7	a	0	2027-02-14 01:30:43.333177+00	2027-02-14 01:30:48.333177+00	\\x02b376b1a30100000000000000000000
shop	claims-03	\\x830ae822892ddf262fa3edce2f421464	claim	stored 8	a	0	2027-02-14 01:30:43.339148+00	2027-02-14 01:30:48.339148+00	\\x07b376b1a30100000000000000000000
shop	claims-23	\\x17710c521e1c19acd82184ea53ec0195	claim	stored 9	a	0	2027-02-14 01:30:43.34321+00	2027-02-14 01:30:48.34321+00	\\x0eb376b1a30100000000000000000000
shop	claims-39	\\xe7e89e276e34e20456d6d5bab9d8f393	claim	stored 10	a	0	2027-02-14 01:30:43.352079+00	2027-02-14 01:30:48.352079+00	\\x15b376b1a30100000000000000000000
shop	claims-12	\\x0c55c337a0547c34c36f5a41de94813e	claim	stored 11	a	0	2027-02-14 01:30:43.359308+00	2027-02-14 01:30:48.359308+00	\\x1ab376b1a30100000000000000000000
shop	claims-33	\\xa1152333d3e81d08cfd9d69f528b0c12	claim	stored 12	a	0	2027-02-14 01:30:43.367541+00	2027-02-14 01:30:48.367541+00	\\x24b376b1a30100000000000000000000
shop	claims-44	\\xec9769fdb483e01a7622a6a33d780475	claim	stored 13	a	0	2027-02-14 01:30:43.376001+00	2027-02-14 01:30:48.376001+00	\\x27b376b1a30100000000000000000000
shop	claims-16	\\x900288293b391b7edc85d3528ed80552	claim	stored 14	a	0	2027-02-14 01:30:43.392787+00	2027-02-14 01:30:48.392787+00	\\x3bb376b1a30100000000000000000000
shop	claims-02	\\x42b4bd6fc5123d647f31cec77927ff65	claim	stored 15	a	0	2027-02-14 01:30:43.39568+00	2027-02-14 01:30:48.39568+00	\\x3cb376b1a30100000000000000000000
shop	claims-40	\\x28c92e99bb60c7fb034df9a2cb4bdab7	claim	stored 16	a	0	2027-02-14 01:30:43.400372+00	2027-02-14 01:30:48.400372+00	\\x45b376b1a30100000000000000000000
shop	claims-35	\\x63f84f94c4f80caabd3ec4c65d6f2e3b	claim	stored 17	a	0	2027-02-14 01:30:43.410316+00	2027-02-14 01:30:48.410316+00	\\x51b376b1a30100000000000000000000
shop	claims-44	\\x6cc56a93a0bc480dc49368f1af3bd4ca	claim	stored 18	a	0	2027-02-14 01:30:43.413011+00	2027-02-14 01:30:48.413011+00	\\x54b376b1a30100000000000000000000
shop	claims-48	\\x30d58b7e2a4518ff48ebbe07d722ee28	claim	stored 19	a	0	2027-02-14 01:30:43.419338+00	2027-02-14 01:30:48.419338+00	\\x58b376b1a30100000000000000000000
shop		\\x	header			1799544643438938	1970-01-01 00:00:00+00	1970-01-01 00:00:00+00	\\x313739393534343634323430393832322f373639
shop	tasks-31	\\x1fa8bd6317d40119400667a4fa8b6146	task	report	a	1799544643446755	2027-01-10 01:30:43.455386+00	2027-02-14 01:30:43.455386+00	\\x02107feb2c01000000e3cfeb99d2959903067265706f7274000101d0b3e0e9af34febee0e9af34010161076578616d706c65d0b3e0e9af34000000d0b3e0e9af340100d0b3e0e9af3400
shop	tasks-04	\\xe4ed32042f84e14fa6c6c9044e4aec98	lock	job:mailer	a	1799544646589227	2027-01-10 01:30:46.598695+00	2027-01-10 01:30:51.598695+00	\\x
shop	tasks-21	\\x3503192f619221ff073fc13025a81cd6	lock	migrate	a	1799544646600526	2027-02-09 01:30:46.603083+00	2027-02-09 01:30:51.603083+00	\\x01107feb2c03000000ce8eac9bd2959903016104076d696772617465cad7e0e9af34b81700
shop	tasks-28	\\x7cd47426c45f629451b4d0e4a9ffb080	map	shop	a	1799544646618464	2027-01-10 01:30:46.619883+00	2027-01-17 01:30:46.619883+00	\\x030000000000000000e09aad9bd29599030473686f700161e09aad9bd2959903e09aad9bd295990391d6ac9bd295990393d6ac9bf29599030000
\.
COPY public.seafoam_records (cluster, name, value, written) FROM stdin;
shop	claims-00	format=2 writes=1	1799544642409822/727
shop	claims-01	format=2 writes=1	1799544642409822/727
shop	claims-02	format=2 writes=1	1799544642409822/727
shop	claims-03	format=2 writes=1	1799544642409822/727
shop	claims-04	format=2 writes=1	1799544642409822/727
shop	claims-05	format=2 writes=1	1799544642409822/727
shop	claims-06	format=2 writes=1	1799544642409822/727
shop	claims-07	format=2 writes=1	1799544642409822/727
shop	claims-08	format=2 writes=1	1799544642409822/727
shop	claims-09	format=2 writes=1	1799544642409822/727
shop	claims-10	format=2 writes=1	1799544642409822/727
shop	claims-11	format=2 writes=1	1799544642409822/727
shop	claims-12	format=2 writes=1	1799544642409822/727
shop	claims-13	format=2 writes=1	1799544642409822/727
shop	claims-14	format=2 writes=1	1799544642409822/727
shop	claims-15	format=2 writes=1	1799544642409822/727
shop	claims-16	format=2 writes=1	1799544642409822/727
shop	claims-17	format=2 writes=1	1799544642409822/727
shop	claims-18	format=2 writes=1	1799544642409822/727
shop	claims-19	format=2 writes=1	1799544642409822/727
shop	claims-20	format=2 writes=1	1799544642409822/727
shop	claims-21	format=2 writes=1	1799544642409822/727
shop	claims-22	format=2 writes=1	1799544642409822/727
shop	claims-23	format=2 writes=1	1799544642409822/727
shop	claims-24	format=2 writes=1	1799544642409822/727
shop	claims-25	format=2 writes=1	1799544642409822/727
shop	claims-26	format=2 writes=1	1799544642409822/727
shop	claims-27	format=2 writes=1	1799544642409822/727
shop	claims-28	format=2 writes=1	1799544642409822/727
shop	claims-29	format=2 writes=1	1799544642409822/727
shop	claims-30	format=2 writes=1	1799544642409822/727
shop	claims-31	format=2 writes=1	1799544642409822/727
shop	claims-32	format=2 writes=1	1799544642409822/727
shop	claims-33	format=2 writes=1	1799544642409822/727
shop	claims-34	format=2 writes=1	1799544642409822/727
shop	claims-35	format=2 writes=1	1799544642409822/727
shop	claims-36	format=2 writes=1	1799544642409822/727
shop	claims-37	format=2 writes=1	1799544642409822/727
shop	claims-38	format=2 writes=1	1799544642409822/727
shop	claims-39	format=2 writes=1	1799544642409822/727
shop	claims-40	format=2 writes=1	1799544642409822/727
shop	claims-41	format=2 writes=1	1799544642409822/727
shop	claims-42	format=2 writes=1	1799544642409822/727
shop	claims-43	format=2 writes=1	1799544642409822/727
shop	claims-44	format=2 writes=1	1799544642409822/727
shop	claims-45	format=2 writes=1	1799544642409822/727
shop	claims-46	format=2 writes=1	1799544642409822/727
shop	claims-47	format=2 writes=1	1799544642409822/727
shop	claims-48	format=2 writes=1	1799544642409822/727
shop	claims-49	format=2 writes=1	1799544642409822/727
shop	claims-50	format=2 writes=1	1799544642409822/727
shop	claims-51	format=2 writes=1	1799544642409822/727
shop	claims-52	format=2 writes=1	1799544642409822/727
shop	claims-53	format=2 writes=1	1799544642409822/727
shop	claims-54	format=2 writes=1	1799544642409822/727
shop	claims-55	format=2 writes=1	1799544642409822/727
shop	claims-56	format=2 writes=1	1799544642409822/727
shop	claims-57	format=2 writes=1	1799544642409822/727
shop	claims-58	format=2 writes=1	1799544642409822/727
shop	claims-59	format=2 writes=1	1799544642409822/727
shop	claims-60	format=2 writes=1	1799544642409822/727
shop	claims-61	format=2 writes=1	1799544642409822/727
shop	claims-62	format=2 writes=1	1799544642409822/727
shop	claims-63	format=2 writes=1	1799544642409822/727
shop	tasks-00	format=2 writes=1	1799544642409822/727
shop	tasks-01	format=2 writes=1	1799544642409822/727
shop	tasks-02	format=2 writes=1	1799544642409822/727
shop	tasks-03	format=2 writes=1	1799544642409822/727
shop	tasks-04	format=2 writes=1	1799544642409822/727
shop	tasks-05	format=2 writes=1	1799544642409822/727
shop	tasks-06	format=2 writes=1	1799544642409822/727
shop	tasks-07	format=2 writes=1	1799544642409822/727
shop	tasks-08	format=2 writes=1	1799544642409822/727
shop	tasks-09	format=2 writes=1	1799544642409822/727
shop	tasks-10	format=2 writes=1	1799544642409822/727
shop	tasks-11	format=2 writes=1	1799544642409822/727
shop	tasks-12	format=2 writes=1	1799544642409822/727
shop	tasks-13	format=2 writes=1	1799544642409822/727
shop	tasks-14	format=2 writes=1	1799544642409822/727
shop	tasks-15	format=2 writes=1	1799544642409822/727
shop	tasks-16	format=2 writes=1	1799544642409822/727
shop	tasks-17	format=2 writes=1	1799544642409822/727
shop	tasks-18	format=2 writes=1	1799544642409822/727
shop	tasks-19	format=2 writes=1	1799544642409822/727
shop	tasks-20	format=2 writes=1	1799544642409822/727
shop	tasks-21	format=2 writes=1	1799544642409822/727
shop	tasks-22	format=2 writes=1	1799544642409822/727
shop	tasks-23	format=2 writes=1	1799544642409822/727
shop	tasks-24	format=2 writes=1	1799544642409822/727
shop	tasks-25	format=2 writes=1	1799544642409822/727
shop	tasks-26	format=2 writes=1	1799544642409822/727
shop	tasks-27	format=2 writes=1	1799544642409822/727
shop	tasks-28	format=2 writes=1	1799544642409822/727
shop	tasks-29	format=2 writes=1	1799544642409822/727
shop	tasks-30	format=2 writes=1	1799544642409822/727
shop	tasks-31	format=2 writes=1	1799544642409822/727
shop	leader	format=1 term=28792714345360 sequence=14 owner= writer=a member=0 leads=false transfer=false waits=0,0,6000 keys=3427 addresses= note=kLuC0y8aAAAAAAAAAAAAAAE jobs=3000,3685467435823104,1885922789558495,2979 yields=false	1799544642409822/786
\.
ALTER TABLE ONLY public.seafoam_names
    ADD CONSTRAINT seafoam_names_pkey PRIMARY KEY (cluster, record, key);
ALTER TABLE ONLY public.seafoam_records
    ADD CONSTRAINT seafoam_records_pkey PRIMARY KEY (cluster, name);
